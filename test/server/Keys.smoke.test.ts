/** The HTTP routes for many keys: lists, watches and transactions. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Net from "node:net"
import { text as textOf } from "node:stream/consumers"
import { quiet } from "../services/support.js"
import { serveStore } from "./realStore.js"

/** The server-sent events of a response, up to the one with this name. */
const eventsUntil = (url: string, last: string, headers: Record<string, string> = {}) =>
  Effect.promise(async () => {
    const events: Array<{ name: string | undefined; id: string | undefined; data: unknown }> = []
    const answer = await fetch(url, { headers })
    assert.strictEqual(answer.headers.get("content-type"), "text/event-stream")
    let rest = ""
    for await (const text of answer.body!.pipeThrough(new TextDecoderStream())) {
      const parts = (rest + text).split("\n\n")
      rest = parts.pop()!
      for (const part of parts) {
        const field = (name: string) => new RegExp(`^${name}: (.*)$`, "m").exec(part)?.[1]
        events.push({ name: field("event"), id: field("id"), data: JSON.parse(field("data")!) })
      }
      if (events.some(({ name }) => name === last)) break
    }
    return events
  })

describe("the routes for many keys", () => {
  it.live("list keys page by page, and name the invalid field of a query", () =>
    quiet(Effect.gen(function*() {
      const { ask } = yield* serveStore()
      for (const key of ["a%2F2", "a%2F1", "b", "a%2F%C3%BC"]) yield* ask("PUT", `/kv/${key}`, "v")
      const first = (yield* ask("GET", "/kv?prefix=a/&limit=2")).json()
      const entries = [{ key: "a/1", value: "v" }, { key: "a/2", value: "v" }]
      assert.deepEqual(first, { revision: 4, count: 3, more: true, entries })
      yield* ask("DELETE", "/kv/a%2F%C3%BC")
      const rest = (yield* ask("GET", "/kv?prefix=a/&after=a/2&revision=4")).json()
      assert.deepEqual(rest, { revision: 4, count: 3, more: false, entries: [{ key: "a/ü", value: "v" }] })
      const gone = yield* ask("GET", "/kv?revision=2")
      assert.deepInclude(gone.json(), { _tag: "Compacted", wanted: 2, floor: 4 })
      assert.strictEqual(gone.status, 410)
      const wrong = yield* ask("GET", "/kv?limit=many")
      assert.strictEqual(wrong.status, 400)
      assert.include(wrong.text, "a limit is a whole number from 1 to 10000")
    })))

  it.live("list all keys without a limit, or refuse", () =>
    quiet(Effect.gen(function*() {
      const { ask, store } = yield* serveStore()
      yield* store.transact({
        success: Array.from({ length: 1_500 }, (_, i) => ({ _tag: "Put", key: `a${i}`, value: "" }))
      })
      assert.lengthOf((yield* ask("GET", "/kv")).json().entries, 1_500)
      for (const key of ["b", "c", "d"]) yield* store.put(key, "v".repeat(700_000))
      const refused = yield* ask("GET", "/kv")
      assert.strictEqual(refused.status, 400)
      assert.include(refused.text, "the 1503 keys with this prefix do not fit into one answer; add limit=1000")
    })))

  it.live("watch keys, continue after the last event, and report a compacted revision", () =>
    quiet(Effect.gen(function*() {
      const { ask, origin, server, store } = yield* serveStore({ watchCapacity: 10 })
      yield* ask("PUT", "/kv/a", "1")
      yield* ask("PUT", "/kv/b", "2")
      yield* ask("PUT", "/kv/a", "line\n\nevent: x")
      const change = (revision: number, value: string) => ({
        name: "change",
        id: `${revision}@${store.replica.unsafeHistory!().join(".")}`,
        data: { revision, events: [{ _tag: "Put", key: "a", value }] }
      })
      const since = yield* eventsUntil(`${origin}/watch?key=a`, "change", { "last-event-id": "1" })
      assert.deepEqual(since.filter(({ name }) => name === "change"), [change(3, "line\n\nevent: x")])
      const resumed = yield* eventsUntil(`${origin}/watch?key=a`, "change", { "last-event-id": change(1, "").id })
      assert.deepEqual(resumed, since)
      const [foreign] = yield* eventsUntil(`${origin}/watch?key=a`, "compacted", { "last-event-id": "1@0" })
      assert.include(JSON.stringify(foreign), "another cluster")
      for (let i = 0; i < 40; i++) yield* ask("PUT", "/kv/b", String(i))
      const [gone] = (yield* eventsUntil(`${origin}/watch?from=1`, "compacted")).slice(-1)
      assert.deepInclude(gone, { name: "compacted", id: undefined })
      assert.deepInclude(gone!.data, { _tag: "Compacted", wanted: 1 })
      const open = yield* Effect.promise(() => fetch(`${origin}/watch`))
      yield* server.drain // ends the stream; a connection that is cut off would not
      assert.include(yield* Effect.promise(() => open.text()), `data: {"revision":43}`)
    })))

  it.live("execute transactions, and refuse an invalid one before execution", () =>
    quiet(Effect.gen(function*() {
      const { ask } = yield* serveStore()
      yield* ask("PUT", "/kv/a", "1")
      assert.strictEqual((yield* ask("GET", "/kv/a")).text, `{"key":"a","value":"1"}`)
      const transact = (body: unknown) => ask("POST", "/txn", JSON.stringify(body))
      const move = {
        compare: [{ key: "a", target: "value", value: "1" }, { key: "b", target: "version", value: 0 }],
        success: [{ _tag: "Delete", key: "a" }, { _tag: "Put", key: "b", value: "1" }],
        failure: [{ _tag: "Get", key: "b" }]
      }
      assert.deepEqual((yield* transact(move)).json(), {
        revision: 2,
        succeeded: true,
        results: [{ _tag: "Delete", key: "a", existed: true }, { _tag: "Put", key: "b" }]
      })
      const entry = { key: "b", value: "1", createRevision: 2, modRevision: 2, version: 1 }
      assert.deepEqual((yield* transact(move)).json(), {
        revision: 3,
        succeeded: false,
        results: [{ _tag: "Get", key: "b", entry }]
      })
      assert.deepEqual((yield* ask("GET", "/kv/b")).json(), entry)
      assert.deepEqual((yield* ask("GET", "/kv")).json().entries, [entry])
      const refusals = [
        [{ success: [{ _tag: "Put", key: "", value: "1" }] }, 400, "a key has 1 to 1024 bytes"],
        [{ otherwise: [] }, 400, "otherwise"],
        [{ success: [{ _tag: "Put", key: "a", value: "v".repeat(1_001) }] }, 413, "a value has at most 1000 bytes"],
        [{ success: [{ _tag: "Put", key: "a", value: "1", lease: 9 }] }, 404, "lease 9 has ended"]
      ] as const
      for (const [body, status, message] of refusals) {
        const answer = yield* transact(body)
        assert.strictEqual(answer.status, status, answer.text)
        assert.strictEqual(answer.json().executed, false)
        assert.include(answer.json().message, message)
      }
      assert.strictEqual((yield* ask("GET", "/kv/a")).status, 404)
    })))

  it.live("keep bytes with their content type, and delete keys with their lease", () =>
    quiet(Effect.gen(function*() {
      const { ask, origin } = yield* serveStore()
      const { lease } = (yield* ask("POST", "/leases", `{"ttl":60}`)).json()
      const png = new Uint8Array([137, 80, 78, 71, 0, 255])
      const put = (path: string, body: string | Uint8Array, type: string) =>
        ask("PUT", path, body as string, { "content-type": type })
      assert.strictEqual((yield* put(`/kv/logo/bytes?lease=${lease}`, png, "image/png")).status, 200)
      yield* put("/kv/page/bytes", "<p>ü</p>", "text/html; charset=utf-8")
      const logo = yield* Effect.promise(() => fetch(`${origin}/kv/logo/bytes`))
      assert.deepEqual(new Uint8Array(yield* Effect.promise(() => logo.arrayBuffer())), png)
      assert.strictEqual(logo.headers.get("content-type"), "image/png")
      const page = yield* ask("GET", "/kv/page/bytes")
      assert.deepEqual([page.text, page.headers.get("content-type")], ["<p>ü</p>", "text/html; charset=utf-8"])
      assert.include(page.headers.get("content-security-policy"), "sandbox")
      assert.deepInclude((yield* ask("GET", "/kv/logo")).json(), { value: "iVBORwD/", encoding: "base64", lease })
      yield* ask("POST", "/txn", `{"success":[{"_tag":"Put","key":"odd","value":"","contentType":"a\\r\\nb: c"}]}`)
      assert.strictEqual((yield* ask("GET", "/kv/odd/bytes")).headers.get("content-type"), "application/octet-stream")
      assert.strictEqual((yield* put("/kv/logo/bytes", "v".repeat(1_001), "text/plain")).status, 413)
      assert.deepEqual((yield* ask("POST", `/leases/${lease}/keepalive`)).json(), { lease, ttl: 60, ended: [] })
      assert.deepEqual((yield* ask("DELETE", `/leases/${lease}`)).json(), { lease, ttl: 60, ended: ["logo"] })
      assert.strictEqual((yield* ask("DELETE", `/leases/${lease}`)).json()._tag, "LeaseNotFound")
      assert.strictEqual((yield* ask("GET", "/kv/logo/bytes")).status, 404)
      const wrong = yield* ask("POST", "/leases", `{"ttl":0}`)
      assert.deepInclude(wrong.json(), { message: "ttl is a whole number of seconds from 1 to 31536000" })
    })))
})

it.live("law: pipelined requests take effect in their order", () =>
  quiet(Effect.gen(function*() {
    const { port } = yield* serveStore()
    const request = (method: string, rest = "\r\n") => `${method} /kv/colour HTTP/1.1\r\nHost: x\r\n${rest}`
    const round = request("PUT", "Content-Length: 4\r\n\r\nblue") + request("GET").repeat(2) + request("DELETE")
    const socket = Net.connect(port, "127.0.0.1")
    socket.write(round + request("GET") + round + request("GET", "Connection: close\r\n\r\n"))
    const statuses = (yield* Effect.promise(() => textOf(socket))).match(/(?<=HTTP\/1.1 )\d+/g)
    assert.strictEqual(statuses?.join(), "200,200,200,200,404,200,200,200,200,404")
  })))

it.live("law: a pipelined write that finds no room to wait is refused, and is not executed", () =>
  quiet(Effect.gen(function*() {
    const { port, store } = yield* serveStore({}, { maxInFlight: 2 })
    const put = (key: number) =>
      `PUT /kv/${key} HTTP/1.1\r\nHost: x\r\n${key === 5 ? "Connection: close\r\n" : ""}Content-Length: 1\r\n\r\nv`
    const socket = Net.connect(port, "127.0.0.1")
    socket.write([1, 2, 3, 4, 5].map(put).join(""))
    const statuses = (yield* Effect.promise(() => textOf(socket))).match(/(?<=HTTP\/1.1 )\d+/g)
    assert.deepEqual([statuses?.join(), (yield* store.list("")).count], ["200,200,200,503,503", 3])
  })))
