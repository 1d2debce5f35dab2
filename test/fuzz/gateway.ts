/** Requests to the routes and the socket of a gateway. Most have a flaw. The actor counts the calls that it executes. */
import { Effect, Schema } from "effect"
import assert from "node:assert/strict"
import { once } from "node:events"
import { text } from "node:stream/consumers"
import { Actor, DurableActor } from "synod"
import { WebSocket } from "ws"
import type { Choice } from "../../src/core/Choice.js"
import { served } from "../durable/gateway/served.js"
import { bent, type Judge, oneIn, pick } from "./inputs.js"
import { oddTexts, oddValues } from "./requests.js"

const Tree = Schema.Union([Schema.Int, Schema.Array(Schema.suspend(() => Tree))])
const payload = { tree: Tree, at: Schema.Date, notes: Schema.Record(Schema.String, Schema.String) }
const [Put, Get, Secret] = ["Put", "Get", "Secret"].map((tag) =>
  Actor.Request(tag, { payload, success: Schema.String })
)
const Box = DurableActor.make("Box", {
  messages: [Put, Get],
  private: [Secret],
  state: Schema.Int,
  events: Schema.Int,
  initial: () => 0
})

const begin = Effect.suspend(() => {
  let executed = 0
  const step = (answer: string) => (count: number) => (executed++, Actor.reply(answer, count + 1))
  const behavior = Box.on({ Put: step("put"), Secret: step("secret"), Get: (count) => Actor.reply("got", count) })
  /** Exactly a call that is answered has an effect, and no input breaks the gateway. */
  const judge = (verdict: string, answer: string): string => {
    assert.equal(executed, answer === `"put"` ? 1 : 0, answer)
    assert.doesNotMatch(answer, /"(Refused|StepFailed|OutcomeUnknown|Defect|Die)"/)
    assert.ok(answer.length < 2_500, "a refusal is short")
    executed = 0
    return verdict
  }
  const exposed = DurableActor.expose(Box, { messages: [Put], views: [Get], events: true })
  return Effect.map(served(behavior, exposed), (gateway) => ({ ...gateway, judge }))
})

const names = ["Secret", "__proto__", "constructor", "events", "utf16,", "utf16,2AA", "utf16,A", "a/b", ...oddTexts]

const often = <A>(choice: Choice, usual: A, odd: ReadonlyArray<A>): A => oneIn(12, choice) ? pick(choice, odd) : usual

/** Writes an object from the JSON of its fields. */
const objectOf = (fields: Record<string, string>, choice: Choice): string => {
  const all = [...Object.entries(fields), ...often(choice, [], names.map((name) => [[name, "1"]]))]
  return `{${all.map(([name, json]) => `"${name}":${often(choice, json, oddValues)}`).join()}}`
}

const fieldsOf = (choice: Choice): string => {
  const depth = often(choice, 2, [30, 31, 40_000])
  const tree = "[".repeat(depth) + often(choice, "1", oddValues) + "]".repeat(depth)
  return objectOf({ tree, at: `"2020-01-01T00:00:00.000Z"`, notes: objectOf({ a: `"é"` }, choice) }, choice)
}

const bytesOf = (json: string, choice: Choice) => oneIn(6, choice) ? bent(Buffer.from(json), choice) : Buffer.from(json)

export const routes = Effect.map(begin, ({ judge, open }): Judge => async (choice) => {
  const end = pick(choice, ["Put", "Put", "Put", "Get", "Get/watch", "events"])
  const method = often(choice, end === "Put" ? "POST" : "GET", ["GET", "POST", "PUT", "DELETE", "OPTIONS"])
  const path = ["Box", "x", end].map((part) => often(choice, part, names)).join("/")
  const fields = end.startsWith("Get") ? `fields=${encodeURIComponent(fieldsOf(choice)).slice(0, 4_000)}` : ""
  const query = often(
    choice,
    fields,
    ["after", "incremental", "x"].map((name) => `${fields}&${name}=${pick(choice, names)}`)
  )
  const header = pick(choice, ["authorization", "last-event-id", "synod-user", "synod-tell", "origin", "content-type"])
  const body = method === "POST" ? bytesOf(fieldsOf(choice), choice) : undefined
  const headers = oneIn(4, choice) ? { [header]: pick(choice, names) } : {}
  const answer = await open(method, `/${path}?${query}`, body && oneIn(3, choice) ? [body] : body, headers)
  assert.ok(answer.statusCode < 500, `${answer.statusCode} for ${path}`)
  if (answer.headers["content-type"] === "text/event-stream") return (answer.destroy(), judge("streamed", ""))
  return judge(answer.statusCode === 200 ? "served" : "refused", await text(answer))
})

export const sockets = Effect.map(begin, ({ judge, url }): Judge => async (choice) => {
  const socket = new WebSocket(`${url}/socket`)
  await once(socket, "open")
  const exchange = (frame) =>
    new Promise((resolve) => {
      let answer = ""
      // a large frame comes in pieces, each after a + or, if it is the last, an =
      const onMessage = (data) => {
        answer += String(data).replace(/^[+=]/, "")
        if (!String(data).startsWith("+")) resolve(answer)
      }
      socket.on("message", onMessage).once("close", () => resolve(undefined)).send(frame)
    })
  if (!oneIn(12, choice)) {
    await exchange(`{"_tag":"Request","id":0,"tag":"Hello","payload":{"token":"ann"},"version":2}`)
  }
  const name = (usual: string) => JSON.stringify(often(choice, usual, names))
  const kind = pick(choice, ["Call", "Call", "Call", "Watch", "Events"])
  const message = { tag: name(kind === "Call" ? "Put" : "Get"), json: JSON.stringify(fieldsOf(choice)) }
  const fields = { type: `"Box"`, id: name("x"), ...kind === "Events" ? { after: "1" } : message }
  const frame = objectOf({ _tag: `"Request"`, id: "1", tag: name(kind), payload: objectOf(fields, choice) }, choice)
  // a stream after the event 0 would be silent
  const data = await exchange(kind === "Events" ? frame.replaceAll("-0", "-1") : bytesOf(frame, choice))
  socket.terminate()
  if (data === undefined) return judge("closed", "")
  const { exit, values: [value] = [exit.value] } = JSON.parse(String(data))
  return judge(value._tag, value.json ?? String(data))
})
