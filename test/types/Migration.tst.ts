import * as Schema from "effect/Schema"
import { machine } from "synod/services/ReplicatedStateMachine"
import { expect, test } from "tstyche"

const calls = { command: Schema.Int, result: Schema.Void }
const from = machine("visits", { ...calls, state: Schema.Int, initial: 0, apply: (sum, by) => [sum + by, undefined] })
const next = {
  ...calls,
  state: Schema.BigIntFromString,
  initial: 0n,
  version: 2,
  apply: (sum: bigint) => [sum, undefined] as const
}

test("a migration is typed at both ends", () => {
  machine("visits", {
    ...next,
    migration: {
      from,
      state: (sum) => {
        expect(sum).type.toBe<number>()
        return BigInt(sum)
      }
    }
  })
  expect(machine).type.not.toBeCallableWith("visits", { ...next, migration: { from, state: (sum: number) => sum } })
  expect(machine).type.not.toBeCallableWith("visits", { ...next, migration: { from, state: (sum: bigint) => sum } })
})
