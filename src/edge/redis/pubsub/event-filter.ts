/** The setting `notify-keyspace-events`: which channels and classes of events are published. */
import type { KeyEventName } from '../../../core/watch/key-events.js';
import { ErrorReply } from '../resp/reply.js';

/** The classes that `A` stands for, in the order in which Redis lists them. */
const ALL_CLASSES = 'g$lshzxetd';
const CLASS_BY_EVENT: Readonly<Record<KeyEventName, string>> = {
  set: '$',
  expire: 'g',
  persist: 'g',
  del: 'g',
  expired: 'x',
};

export class EventFilter {
  #flags = `${ALL_CLASSES}KE`;

  get text(): string {
    return this.#flags.replace(ALL_CLASSES, 'A');
  }

  /** Throws unless the setting is empty, which turns notifications off, or enables an event that can occur. */
  set(text: string): void {
    const given = text.replaceAll('A', ALL_CLASSES);
    const canFire = /[KE]/.test(given) && Object.values(CLASS_BY_EVENT).some((one) => given.includes(one));
    const known = `${ALL_CLASSES}KE`.split('');
    if (text !== '' && (!canFire || !given.split('').every((flag) => known.includes(flag))))
      throw new ErrorReply(
        'ERR notify-keyspace-events needs K or E, and one of A, g, $ and x, as in KEA. Fulcrum has no events for n and m.',
      );
    this.#flags = known.filter((flag) => given.includes(flag)).join('');
  }

  /** @param channels - `K` for the keyspace channels, `E` for the keyevent channels */
  allows(channels: 'K' | 'E', event: KeyEventName): boolean {
    return this.#flags.includes(channels) && this.#flags.includes(CLASS_BY_EVENT[event]);
  }
}
