import { Cause, Effect } from "effect"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { expect, it, vi } from "vitest"

it("a simulation warns of a fiber that has failed, but not of one that has reached the end of its stream", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true)
  const program = Effect.all([Effect.forkChild(Cause.done()), Effect.forkChild(Effect.fail("lost")), Effect.sleep(1)])
  await Effect.runPromise(Deterministic.check(program, { seeds: 1 }))
  const lines = write.mock.calls.map(([text]) => text)
  write.mockRestore()
  expect(lines).toEqual([expect.stringMatching(/nobody has joined it.*lost/)])
})
