/** A log on the full disk does not end the node. An error that `emit` throws would be an uncaught exception. */
import { Effect } from "effect"
import process from "node:process"
import { expect, it, onTestFinished } from "vitest"
import { folder, start } from "./live.js"

it.each(["stdout", "stderr"] as const)("%s may lack room while a node runs, and other errors stay", async (name) => {
  const stream = process[name]
  const listeners = stream.listeners("error") as Array<() => void>
  stream.removeAllListeners("error")
  onTestFinished(() => listeners.forEach((listener) => stream.on("error", listener)))
  const fail = (code: string) => () => stream.emit("error", Object.assign(new Error(code), { code }))
  const [one, other] = [start({ data: folder() }), start({ data: folder() })]
  for (const node of [one, other]) await node.runPromise(Effect.void)
  await one.dispose()
  for (const code of ["ENOSPC", "ENOSPC", "EFBIG", "EDQUOT"]) expect(fail(code)).not.toThrow()
  expect(fail("EPIPE")).toThrow("EPIPE")
  await other.dispose()
  expect(fail("ENOSPC")).toThrow("ENOSPC")
})
