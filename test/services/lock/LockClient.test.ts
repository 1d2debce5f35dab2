/** The session of a node whose first request waits for an election. */
import { expect, it } from "@effect/vitest"
import * as Exit from "effect/Exit"
import { LockClient } from "../../../src/services/lock/internal/client.js"
import type { LockSession, Port } from "../../../src/services/lock/internal/session.js"

/** Opens a session with a lease of two seconds, on a log whose answers take these times. */
const opened = (...delays: ReadonlyArray<number>) => {
  let [now, sessions] = [0, 0]
  const machine = {
    unsafePropose: (_: unknown, onDone: (outcome: unknown) => void) => {
      now += delays[sessions++]!
      onDone(Exit.succeed({ answer: { _tag: "Opened", session: sessions }, woken: [] }))
    }
  } as unknown as Port["machine"]
  const lives: Array<LockSession> = []
  new LockClient({ machine, now: () => now, later: () => {}, handOver: () => false }, "a", 2_000)
    .open((lockSession) => lives.push(lockSession as LockSession))
  return lives.map(({ id, left }) => ({ id, left }))
}

it("a session is replaced if more than half of its lease has passed when it is open", () => {
  expect(opened(900)).toEqual([{ id: 1, left: 1_000 }])
  expect(opened(1_890, 10)).toEqual([{ id: 2, left: 1_890 }])
})

it("a log that is always slow is asked only twice", () => {
  expect(opened(1_500, 1_500, 0)).toEqual([{ id: 2, left: 400 }])
})
