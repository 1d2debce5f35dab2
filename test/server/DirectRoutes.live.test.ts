/** Simultaneous HTTP requests share one entry of the log. */
import { assert, describe, it } from "@effect/vitest"
import * as Http from "node:http"
import { Socket } from "node:net"
import { Answer } from "synod/cluster/http/answer"
import { RequestGate } from "synod/server/http/requestGate"
import * as Direct from "synod/server/routes/direct"
import { fakeStore } from "./fakeStore.js"

describe("requests of several connections in one turn of the event loop", () => {
  it("are sent to the replica together, in one log entry and one round of messages", async () => {
    const { store } = fakeStore()
    const seen: Array<string> = []
    const replica: typeof store.replica = {
      ...store.replica,
      unsafePropose: () => {
        seen.push("asked")
        queueMicrotask(() => seen.push("batch formed")) // as the replica does
      }
    }
    const serve = Direct.make({ ...store, replica }, 100, new RequestGate(Http.createServer(), 10), () => {})
    for (const key of ["a", "b", "c"]) {
      const request = Object.assign(new Http.IncomingMessage(new Socket()), { method: "DELETE", url: `/kv/${key}` })
      assert.isTrue(serve(request, new Answer(request)))
      await Promise.resolve() // Node runs microtasks between the callbacks of two sockets
    }
    assert.deepStrictEqual(seen, [], "more may come in this turn")
    await new Promise((resolve) => setImmediate(resolve))
    assert.deepStrictEqual(seen.slice(0, 4), ["asked", "asked", "asked", "batch formed"])
  })
})
