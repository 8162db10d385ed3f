/** A scripted protocol test. See scenario.ts for the syntax of `text`. */
export interface DirectedScenario {
  readonly name: string;
  readonly title: string;
  readonly text: string;
}
