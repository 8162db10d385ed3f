/** A source of random numbers, which the simulator replaces with a seeded one. */
export interface Random {
  /** Uniform in [0, 1). */
  unit(): number;
  /** Returns 64 random bits as 16 lower-case hexadecimal digits. */
  hex64(): string;
}
