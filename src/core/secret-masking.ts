/** Removes tokens and passwords from text that others may read: errors, warnings and the process list. */

const MASK = '***';
/** What the documented forms of a URL have in place of a secret. */
const PLACEHOLDER = /:(SECRET|PASSWORD)$/;
/** The credentials of a URL whose password has white space. A path keeps only one slash of `://`. */
const SPACED_CREDENTIALS = /(?<=\w:\/\/?)[^\s:/@]*:(?!\d+\W)[^\n@]{0,256}(?=@)/g;
/** A key such as `user:ada@example.com` holds no password. */
const EMAIL_DOMAIN = /^@[\w.-]+\.[a-z]{2,}(?![\w/?-]|[.:,]\w)/i;
/** A token's secret has 43 characters of base64url. After a user name, it may also be a few characters off. */
const TOKEN_SECRET = /(?<=:|%3[Aa])[\w-]{32,}|(?<![\w-])(?<!%(?=3[Aa]))[\w-]{43}(?![\w-])/g;
const SECRET_PARAMETER = /(?<=(?:pass|password|secret|token)=)[^\s&]*[^\s&'"]/gi;

/** Recognizes secrets by their form, because a mistake can put one into any argument or option. */
export function maskSecrets(text: string): string {
  return (text.includes('@') ? maskCredentials(text) : text)
    .replaceAll(SECRET_PARAMETER, MASK)
    .replaceAll(TOKEN_SECRET, (word) => (/[a-z]/.test(word) && /[A-Z]/.test(word) ? MASK : word));
}

function maskCredentials(text: string): string {
  return text
    .replaceAll(SPACED_CREDENTIALS, (credentials) => (PLACEHOLDER.test(credentials) ? credentials : MASK))
    .replaceAll(/\S+/g, maskCredentialsInWord);
}

/** Masks from the first colon to the last @, because a password may contain both. */
function maskCredentialsInWord(word: string): string {
  const [colon, at] = [word.indexOf(':'), word.lastIndexOf('@')];
  if (colon < 0 || at < colon || PLACEHOLDER.test(word.slice(0, at))) return word;
  const separator = /^:\/{0,2}/.exec(word.slice(colon))![0];
  if (separator === ':' && EMAIL_DOMAIN.test(word.slice(at))) return word;
  return word.slice(0, colon) + separator + MASK + word.slice(at);
}
