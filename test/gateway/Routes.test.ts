import * as HttpServerRequest from "@effect/platform/HttpServerRequest"
import { Effect, Schema, Stream } from "effect"
import { PassThrough } from "node:stream"
import { Actor, DurableActor } from "synod"
import { readBody } from "synod/gateway/internal/routes/body"
import { eventStream } from "synod/gateway/internal/routes/eventStream"
import { openApiOf } from "synod/gateway/internal/routes/httpApi"
import { expect, it } from "vitest"
import { story } from "../durable-actors/stage.js"
import { Desks } from "./desk.js"

const guard = Effect.delay(Effect.fail({ _tag: "GatewayRefused" }), 40_000)

story("a silent stream sends comments, and ends with its access", function*() {
  const { body } = yield* eventStream({ guard, updates: Stream.never }, {})
  expect([...yield* Stream.runCollect(body.stream)].join(""))
    .toBe(`${":\n\n".repeat(3)}event: failure\ndata: {"_tag":"GatewayRefused"}\n\n`)
})

story("a client that does not read holds one update, and loses its connection after its access", function*() {
  let number = 0
  const updates = Stream.repeatEffect(
    Effect.map(Effect.sleep(100), () => ({ _tag: "View", number: ++number, json: "0" }))
  )
  const socket = new PassThrough()
  yield* Effect.fork(eventStream({ guard, updates }, { source: { socket } }))
  yield* Effect.sleep(50_000)
  expect([number, socket.destroyed]).toEqual([1, false])
  yield* Effect.sleep(10_000)
  expect(socket.destroyed).toBe(true)
})

story("a body that stalls or never ends is refused", function*() {
  const refusalOf = (stream) => Effect.flip(readBody({ headers: {}, stream }, 100))
  expect((yield* refusalOf(Stream.never)).detail).toMatch(/30 seconds/)
  expect((yield* refusalOf(Stream.repeatEffect(Effect.succeed(Buffer.alloc(30))))).reason).toBe("TooLarge")
})

it("reads the body of a Request of the web", async () => {
  for (const body of [undefined, "", `{"a":"é"}`]) {
    const request = HttpServerRequest.fromWeb(new Request("http://localhost/", { method: "POST", body }))
    expect(await Effect.runPromise(readBody(request, 100))).toBe(body || "{}")
  }
})

it("describes what is exposed, and nothing else", () => {
  const Tree = Schema.Struct({ below: Schema.Array(Schema.suspend(() => Tree)) })
  const views = [Actor.Request("events", { payload: { tree: Tree }, success: Schema.UndefinedOr(Tree), failure: Tree })]
  const Odd = DurableActor.make("a:b", { messages: views, state: Schema.Int, initial: () => 0 })
  const { paths } = openApiOf([Desks, DurableActor.expose(Odd, { views })])
  const odd = "/utf16,AGEAOgBi/{id}/utf16,AGUAdgBlAG4AdABz"
  const ofDesk = "Add Shout Echo Crash Wait Total Total/watch events".split(" ").map((end) => `/Desk/{id}/${end}`)
  expect(Object.keys(paths)).toEqual([...ofDesk, odd, `${odd}/watch`, "/user"])
  const json = (schema) => ({ content: { "application/json": { schema } } })
  expect(paths["/Desk/{id}/Add"].post).toMatchObject({
    parameters: [{ name: "id" }, { name: "idempotency-key" }, {}],
    requestBody: json({ required: ["by"] }),
    responses: { 200: json({ type: "string" }), 422: json({ required: ["_tag", "failure"] }), 429: {}, 504: {} }
  })
  const { responses } = paths["/Desk/{id}/Wait"].post
  expect([responses[200], responses[422]]).toMatchObject([json({ type: "null" }), undefined])
})
