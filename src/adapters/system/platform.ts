/** The operating systems on which nodes run. Clients run wherever Node.js does. */
import { invalidArgument } from '../../core/errors.js';

/**
 * Throws INVALID_ARGUMENT unless nodes can run here. Durable writes need O_DSYNC and synced folders, which Windows
 * lacks.
 */
export function requireNodePlatform(platform: string = process.platform): void {
  if (platform === 'linux' || platform === 'darwin') return;
  const [name, remedy] =
    platform === 'win32' ? ['Windows', 'WSL 2 ("wsl --install") or a Linux container'] : [platform, 'a Linux machine'];
  throw invalidArgument(
    `Fulcrum nodes run on Linux and macOS, not on ${name}. Nothing was started. Run the nodes in ${remedy}; ` +
      'the SDK can connect to them from here.',
  );
}
