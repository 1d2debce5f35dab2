import { Schema } from "effect"
import { Actor, DurableActor } from "synod"
import { openApiOf } from "synod/durable/gateway/internal/routes/httpApi"
import { expect, it } from "vitest"
import { Desks } from "./desk.js"
import { validated } from "./validated.js"

const exposedOf = (name, payload, tag = "Add") => {
  const messages = [Actor.Request(tag, { payload, success: Schema.Struct(payload) }), Actor.Message("Clear")]
  return DurableActor.expose(DurableActor.make(name, { messages, state: Schema.Int, initial: () => 0 }), { messages })
}

const judge = (...exposed) => validated(JSON.stringify(openApiOf(exposed)))

for (const [first, second] of [["Item", "Item"], ["shop/Item <é>", "shop Item [è]"], ["__proto__", "constructor"]]) {
  it(`keeps the classes ${first} and ${second} apart, in two types and in one message`, async () => {
    class Ware extends Schema.Class(first)({ sku: Schema.String }) {}
    class Topic extends Schema.Class(second)({ below: Schema.Array(Schema.suspend(() => Topic)) }) {}
    class Both extends Schema.Class("Both")({ ware: Ware, topic: Topic }) {}
    const allows = await judge(...[Ware, Topic, Both].map((item, i) => exposedOf(`T${i}`, { item })))
    const [ware, topic] = [{ sku: "a" }, { below: [{ below: [] }] }]
    const items = [ware, topic, { ware, topic }, { below: [ware] }, { ware, topic: ware }]
    for (const i of [0, 1, 2]) expect(items.filter((item) => allows(`/T${i}/{id}/Add`, { item }))).toEqual([items[i]])
  })
}

it("is valid for odd names and Schemas", async () => {
  const odd = {
    any: Schema.Unknown,
    pair: Schema.Tuple([Schema.Date, Schema.Option(Schema.BigIntFromString)]),
    most: Schema.Number,
    none: Schema.Struct({})
  }
  const all = [
    exposedOf("a", odd, "b.sendc"),
    exposedOf("a.sendb", odd, "c"),
    ...["synod/gateway", "__proto__", "{é}"].map((name) => exposedOf(name, {}))
  ]
  await judge(Desks, ...all)
  expect(Object.keys(openApiOf(all).paths)).toHaveLength(2 * all.length + 1)
  expect(openApiOf([Desks]).paths["/Desk/{id}/Add"].post).toMatchObject({ operationId: "Desk.sendAdd", tags: ["Desk"] })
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
