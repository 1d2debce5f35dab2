/** A request is bounded in what it sends and in what it gets, and no part of a write is ignored. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"
import { FetchHttpClient, HttpClient, HttpClientRequest } from "effect/http"
import { Client } from "synod/client"
import { groups, maxAnswerBytes, shortType } from "synod/cluster/contract/api"
import { arriving, leaving } from "synod/cluster/http/budget"
import * as Choice from "synod/core/Choice"
import { requests } from "synod/server/client/internal/requests"
import * as Server from "synod/server/http/server"
import { quiet } from "../services/support.js"
import { fakeNetwork, fakeStore } from "./fakeStore.js"
import { serveStore } from "./realStore.js"
import { serve } from "./serverSupport.js"

const megabyte = "x".repeat(1_000_000)

/** A store that accepts large values, with a client. */
const large = Effect.gen(function*() {
  const served = yield* serveStore({}, { maxValueBytes: 1_048_576 })
  const client = yield* Effect.provide(Client.make({ endpoints: [served.origin] }), FetchHttpClient.layer)
  const post = (path: string, body: object, headers = {}) => served.ask("POST", path, JSON.stringify(body), headers)
  return { ...served, client, post }
})

describe("a body", () => {
  it.live("is refused briefly if it is too deep, has too many values or repeats a field", () =>
    quiet(Effect.gen(function*() {
      const { ask } = yield* large
      const routes = {
        "/txn": "success",
        "/batch": "operations",
        "/leases": "ttl",
        "/locks/x": "ttl",
        "/kv/x/cas": "value"
      }
      for (const [path, field] of Object.entries(routes)) {
        for (
          const [value, reason] of [
            ["[".repeat(10_000) + "]".repeat(10_000), "32 levels"],
            [`[${"0,".repeat(20_000)}0]`, "16384 elements"],
            [`[],"${field}":[]`, "same name"],
            [`{"a":"${"\\\"[".repeat(5_000)}"}`, field === "value" ? "" : field]
          ]
        ) {
          const { status, text } = yield* ask("POST", path, `{"${field}":${value}}`)
          expect([status, text.includes(reason!), text.length < 2_500], `${path}: ${text}`).toEqual([400, true, true])
        }
      }
    })))

  it.live("that makes its route throw gets 500, and the server continues", () =>
    quiet(Effect.gen(function*() {
      const { store } = fakeStore()
      const fails = (): never => {
        throw new Error("a bug")
      }
      const { address: { port } } = yield* Server.make({
        listen: { host: "127.0.0.1", port: 0 },
        algorithm: "raft",
        store: { ...store, replica: { ...store.replica, unsafePropose: fails, unsafeRead: fails } },
        network: fakeNetwork,
        maxValueBytes: 1_000,
        maxInFlight: 64
      })
      for (
        const [method, path, body] of [
          ["GET", "/kv/a", null],
          ["PUT", "/kv/a", "v"],
          ["DELETE", "/kv/a", null],
          ["POST", "/kv/a/cas", `{"expected":null,"value":"v"}`],
          ["POST", "/batch", `{"operations":["a"]}`],
          ["POST", "/batch?timeout=9", `{"operations":["a"]}`]
        ] as const
      ) {
        const { status } = yield* Effect.promise(() => fetch(`http://127.0.0.1:${port}${path}`, { method, body }))
        expect(status, path).toBe(500)
      }
    })))
})

describe("an answer", () => {
  it.live("to a batch is limited, and the client asks for the rest", () =>
    quiet(Effect.gen(function*() {
      const { client, post, store } = yield* large
      yield* store.put("k", megabyte)
      const whole = yield* post("/batch", { operations: Array(600).fill("k") })
      expect([whole.status, whole.json().limit]).toEqual([413, maxAnswerBytes])
      const compared = { _tag: "CompareAndSet", key: "k", expected: null, value: "" }
      const mixed = yield* post("/batch", {
        operations: [...Array.from({ length: 20 }, () => compared), { _tag: "Put", key: "p", value: "" }]
      })
      expect(mixed.json().outcomes.map(({ _tag }: { _tag: string }) => _tag))
        .toEqual([...Array(16).fill("CompareAndSet"), ...Array(4).fill("TooLarge"), "Put"])
      // as a client asks that repeats what was unavailable
      const old = yield* post(
        "/batch",
        { operations: Array(17).fill("k") },
        { accept: `${shortType}, application/json` }
      )
      expect(old.json().outcomes[16]).toMatchObject({ _tag: "Unavailable", reason: "AnswerFull" })
      const values = yield* Effect.all(Array(20).fill(client.get("k")) as Array<ReturnType<typeof client.get>>, {
        concurrency: "unbounded"
      })
      expect(values.every((value) => Option.getOrNull(value) === megabyte)).toBe(true)
    })))

  it.live("to a comparison has its room before the command is proposed", () =>
    quiet(Effect.gen(function*() {
      const { post } = yield* large
      const comparisons = Array.from(
        { length: 40 },
        () => ({ _tag: "CompareAndSet", key: "k", expected: null, value: "" })
      )
      // first the value is in flight, and then it is stored
      for (const operations of [[{ _tag: "Put", key: "k", value: megabyte }, ...comparisons], comparisons]) {
        const { outcomes } = (yield* post("/batch", { operations })).json()
        expect(outcomes.filter(({ reason }: { reason?: string }) => reason === "Overloaded").length).toBe(7)
      }
    })))

  it.live("to a transaction or a listing is limited", () =>
    quiet(Effect.gen(function*() {
      const { ask, post, store } = yield* large
      const put = { _tag: "Put", key: "k", value: megabyte }
      expect(
        (yield* post("/txn", { success: [put, ...Array.from({ length: 3 }, () => ({ _tag: "Get", key: "k" }))] }))
          .status
      ).toBe(413)
      expect((yield* post("/txn", { success: [{ ...put, value: "", contentType: megabyte }] })).status).toBe(413)
      expect(yield* store.get("k")).toEqual(Option.none())
      for (const key of "abc") yield* store.putBytes(key, { bytes: new Uint8Array(), contentType: "t".repeat(600_000) })
      expect((yield* ask("GET", "/kv?limit=1000")).json().entries.length).toBe(2)
      expect((yield* ask("GET", "/kv")).status).toBe(400)
    })))

  it.live("or a request that is large is refused while others hold the memory, and served afterwards", () =>
    quiet(Effect.gen(function*() {
      const { ask, post, store } = yield* large
      yield* Effect.all([store.put("k", megabyte), store.put("small", "v")])
      const statuses = Effect.gen(function*() {
        const answers = yield* Effect.all([
          ask("PUT", "/kv/k", megabyte),
          ask("GET", "/kv/k"),
          ask("GET", "/kv/k/bytes"),
          ask("GET", "/kv/small")
        ])
        const [outcome] = (yield* post("/batch", { operations: ["k"] })).json().outcomes
        return [...answers.map(({ status }) => status), outcome._tag]
      })
      // there is room for one large body, so each must give its share back
      const leaveOnly = (bytes: number) =>
        Effect.acquireRelease(
          Effect.sync(() => [arriving, leaving].forEach((budget) => budget.take(budget.maxBytes - bytes))),
          () => Effect.sync(() => [arriving, leaving].forEach((budget) => budget.take(bytes - budget.maxBytes)))
        )
      expect(yield* Effect.scoped(Effect.andThen(leaveOnly(0), statuses))).toEqual([503, 503, 503, 200, "Unavailable"])
      yield* leaveOnly(1_500_000)
      for (let i = 0; i < 2; i++) expect(yield* statuses).toEqual([200, 200, 200, 200, "Get"])
    })))
})

describe("a write", () => {
  it.live("with a part that its route would ignore is refused", () =>
    quiet(Effect.gen(function*() {
      const { ask, client, store } = yield* large
      yield* store.put("k", "first")
      for (
        const [method, path, body, headers, reason] of [
          ["PUT", "/kv/k?lease=1", "v", {}, "/bytes?lease="],
          ["PUT", "/kv/k/bytes?leas=1", "v", {}, "it takes timeout, lease"],
          ["PUT", "/kv/k", "v", { "if-none-match": "*" }, "/cas"],
          ["DELETE", "/kv/k", undefined, { "if-match": "\"1\"" }, "/cas"],
          ["DELETE", "/kv/k", `{"expected":"other"}`, {}, "no body"],
          ["POST", "/kv/k/cas", `{"expected":"first","value":"v","lease":1}`, {}, "lease"],
          ["POST", "/txn", `{"success":[{"_tag":"Put","key":"k","value":"a=b","encoding":"base64"}]}`, {}, "Base64"],
          ["POST", "/txn", `{"success":[{"_tag":"Put","key":"\\ud800","value":""}]}`, {}, "surrogate"],
          ["GET", "/kv/k?revision=1", undefined, {}, "no earlier values"],
          ["GET", "/kv?prefix=%ff", undefined, {}, "UTF-8"]
        ] as const
      ) {
        const { status, text } = yield* ask(method, path, body, headers)
        expect([status, text.includes(reason)], text).toEqual([400, true])
      }
      const misspelt = {
        compares: [{ key: "k", target: "version", value: 0 }],
        success: [{ _tag: "Delete", key: "k" }]
      } as const
      expect((yield* Effect.flip(client.transact(misspelt)))._tag).toBe("BadRequest")
      expect((yield* ask("GET", "/kv/k?_=1")).json().value).toBe("first")
      expect((yield* ask("DELETE", "/kv/k?level=linearizable", "{}")).json().existed).toBe(true)
    })))
})

describe("a name", () => {
  const parts = [..."a/?#%+&=;: \\é\uffff\ue000😀", "%2F", "e\u0301"]
  const choice = Choice.random(1)
  const names = [
    ...new Set(
      Array.from(
        { length: 12 },
        () => Array.from({ length: 3 }, () => parts[choice.below(parts.length, "part")]).join("")
      )
    )
  ]

  it.live("of a lock or a prefix reaches the member as it is, or is refused", () =>
    quiet(Effect.gen(function*() {
      const { client, store } = yield* large
      for (const name of [...names, "é".repeat(500)]) {
        const listed = yield* client.locks.withLock(name, client.list(`${name}/`))
        expect(listed.entries.map(({ key }) => key.replace(/\/\d+$/, ""))).toEqual([name])
      }
      const half = "😀".slice(0, 1)
      const refused: Array<Effect.Effect<unknown, { readonly _tag: string }>> = [
        client.put(half, ""),
        client.list(half),
        Stream.runDrain(client.watch({ prefix: half })),
        client.locks.withLock(half, Effect.void)
      ]
      for (const operation of refused) expect((yield* Effect.flip(operation))._tag).toBe("BadRequest")
      // the manual's example of the order
      for (const key of ["order/\uff5e", "order/😀", "order/é", "order/z"]) yield* store.put(key, "")
      const { entries } = yield* client.list("order/", { after: "order/z" })
      expect(entries.map(({ key }) => key)).toEqual(["order/é", "order/😀", "order/\uff5e"])
    })))

  it.live("of a member reaches the member as it is", () =>
    Effect.gen(function*() {
      const { port } = yield* serve()
      const http = yield* Effect.provide(HttpClient.HttpClient, FetchHttpClient.layer)
      const member = HttpClient.mapRequest(http, HttpClientRequest.prependUrl(`http://127.0.0.1:${port}`))
      const members = requests(member, groups.members.routes)
      const answers = yield* Effect.forEach(names, (node) => members.remove({ path: { node }, urlParams: {} }))
      expect(answers.map(({ node }) => node)).toEqual(names)
    }))
})
