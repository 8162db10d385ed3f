import { el } from './dom.js';

/** Asks the user to confirm an action in a modal dialog. Escape cancels it. */
export function askConfirmation(question: string, action: string): Promise<boolean> {
  const choices = el(
    'form',
    { method: 'dialog', class: 'fields' },
    el('button', { class: 'button' }, 'Cancel'),
    el('button', { class: 'button strong', value: action }, action),
  );
  const dialog = el('dialog', { class: 'card', 'aria-label': action }, el('p', {}, question), choices);
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener('close', () => {
      dialog.remove();
      resolve(dialog.returnValue === action);
    });
  });
}
