import * as Equal from "effect/Equal"
import * as Hash from "effect/Hash"

/** Effect 4 would compare and hash everything that an instance can reach. */
export const compareByIdentity = (prototype: object): void => {
  Object.assign(prototype, {
    [Equal.symbol](that: unknown): boolean {
      return this === that
    },
    [Hash.symbol](): number {
      return Hash.random(this)
    }
  })
}
