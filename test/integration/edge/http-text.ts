/** Returns the response body of an HTTP GET request to a node. */
export async function getText(address: string, path: string): Promise<string> {
  const response = await fetch(`http://${address}${path}`);
  return response.text();
}
