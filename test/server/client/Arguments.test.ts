/** Law: an operation with a wrong argument fails alone, before anything is sent. */
import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { Client } from "synod/client"
import { transportError } from "synod/server/client/internal/httpErrors"

const connect = (answer: () => Response | undefined) =>
  Effect.gen(function*() {
    const bodies: Array<string> = []
    const http = HttpClient.make((request) => {
      bodies.push(request.body._tag === "Uint8Array" ? new TextDecoder().decode(request.body.body) : "")
      const response = answer()
      return response === undefined
        ? Effect.fail(transportError(request, { code: "ECONNRESET" }))
        : Effect.succeed(HttpClientResponse.fromWeb(request, response))
    })
    const made = Client.make({ endpoints: ["http://127.0.0.1"] })
    return { bodies, client: yield* Effect.provideService(made, HttpClient.HttpClient, http) }
  })

it.effect("a wrong argument fails only its own operation", () =>
  Effect.gen(function*() {
    const { bodies, client } = yield* connect(() => Response.json({ outcomes: [{ _tag: "Put", key: "k" }] }))
    for (const wrong of [undefined, null, Number.NaN, 1.5, 1n, true, {}, [], Symbol("k"), () => "k"] as Array<never>) {
      const operations: Array<Effect.Effect<unknown, { readonly _tag: string }>> = [
        client.get(wrong),
        client.entry(wrong),
        client.delete(wrong),
        client.put(wrong, "v"),
        client.put("k", wrong),
        client.compareAndSet(wrong, null, "v"),
        client.compareAndSet("k", null, wrong),
        client.putBytes("k", wrong),
        client.putBytes("k", { bytes: wrong }),
        client.list(wrong),
        client.locks.look(wrong),
        ...wrong === null ? [] : [client.compareAndSet("k", wrong, "v")],
        ...wrong === undefined ? [] : [
          client.get("k", { level: wrong }),
          client.locks.withLock("k", Effect.void, { value: wrong }),
          ...["from", "key", "prefix"].map((name) => Stream.runHead(client.watch({ [name]: wrong })))
        ]
      ]
      const [errors] = yield* Effect.all(
        [Effect.forEach(operations, Effect.flip, { concurrency: "unbounded" }), client.put("k", "v")],
        { concurrency: "unbounded" }
      )
      expect(errors.map(({ _tag }) => _tag)).toEqual(operations.map(() => "BadRequest"))
      expect(bodies.splice(0)).toEqual([`{"operations":[{"_tag":"Put","key":"k","value":"v"}]}`])
    }
  }))

it.effect("a stream whose query is refused fails at once with the cause", () =>
  Effect.gen(function*() {
    const refusal = { _tag: "BadRequest", executed: false, message: "too long" }
    const { client } = yield* connect(() => Response.json(refusal, { status: 400 }))
    expect(yield* Effect.flip(Stream.runHead(client.watch()))).toMatchObject({
      _tag: "BadRequest",
      message: "too long"
    })
  }))

it.effect("a lost connection of plain HTTP names the slips that cause it", () =>
  Effect.gen(function*() {
    const { client } = yield* connect(() => undefined)
    expect((yield* Effect.flip(client.put("k", "v"))).message).toContain("HTTPS")
  }))
