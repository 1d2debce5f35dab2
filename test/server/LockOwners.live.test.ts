/** Locks leave ordinary keys alone, and leases belong to the tokens that requested them. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option, Result } from "effect"
import { Tokens } from "synod/cluster/http/tokens"
import * as Choice from "synod/core/Choice"
import { seedsTo } from "../scale.js"
import { quiet } from "../services/support.js"
import { serveStore } from "./realStore.js"

const grants = {
  operator: [{ role: "admin" }],
  bank: [{ role: "write", prefix: "bank/" }],
  teller: [{ role: "write", prefix: "bank/" }],
  shop: [{ role: "write", prefix: "shop/" }],
  probe: []
}
type Name = keyof typeof grants

const secretOf = (name: string) => name.repeat(5)
const fileOf = (all: object) =>
  JSON.stringify(Object.entries(all).map(([name, grants]) => ({ name, token: secretOf(name), grants })))

const serve = Effect.gen(function*() {
  const tokens = Result.getOrThrow(Tokens.parse(fileOf(grants)))
  const { ask, origin, store } = yield* serveStore({}, { tokens })
  const as = (name: Name) => (method: string, path: string, body?: unknown) =>
    Effect.map(
      ask(method, path, body === undefined ? body : JSON.stringify(body), {
        authorization: `Bearer ${secretOf(name)}`
      }),
      ({ json, status }) => ({ ...json(), status })
    )
  const operator = as("operator")
  const queued = (name: string, waiting: number) =>
    Effect.repeat(operator("GET", `/locks/${name}`), { until: (found) => found.waiting === waiting })
  const revision = store.replica.read((_, revision) => revision)
  return { as, operator, origin, queued, revision, store, tokens }
})

describe("a lock and ordinary keys", () => {
  it.live("law: a lock never changes, deletes or counts an ordinary key", () =>
    quiet(Effect.gen(function*() {
      const { operator, revision, store } = yield* serve
      for (const seed of seedsTo(2, 3)) {
        const choice = Choice.random(seed)
        const name = `lock${seed}`
        const route = `/${seed % 2 === 0 ? "locks" : "elections"}/${name}`
        const written = new Map<string, unknown>()
        const write = (number: number, lease?: number) =>
          Effect.gen(function*() {
            const key = `${name}/${number}`
            yield* store.transact({ success: [{ _tag: "Put", key, value: "data", lease }] })
            written.set(key, Option.getOrThrow(yield* store.entry(key)))
          })
        for (let round = 0; round < 6; round++) {
          const { lease } = yield* store.leases.grant("1 hour")
          const kind = choice.below(4, "kind")
          if (kind < 2) yield* write(lease, kind === 0 ? lease : undefined)
          else yield* write((yield* revision) + kind) // about the number of the next lease
          assert.isNull((yield* operator("GET", route)).holder)
          for (const body of [{ ttl: 60 }, { lease }]) {
            const isTaken = "lease" in body && written.has(`${name}/${lease}`)
            const held = yield* operator("POST", route, body)
            assert.strictEqual(held.status, isTaken ? 404 : 200)
            const released = yield* operator("DELETE", `${route}/${held.lease ?? lease}`)
            assert.strictEqual(released.released, !isTaken)
          }
        }
        assert.sameDeepMembers([...(yield* store.list(`${name}/`)).entries], [...written.values()])
      }
    })))

  it.live("a lock gets past a series of numbered keys, and a listing shows its claim", () =>
    quiet(Effect.gen(function*() {
      const { operator, store } = yield* serve
      const keys = Array.from({ length: 1_500 }, (_, i) => `invoices/${i + 1}`)
      yield* store.transact({ success: keys.map((key) => ({ _tag: "Put", key, value: "invoice" })) })
      const { lease } = yield* operator("POST", "/locks/invoices", { ttl: 60, value: "me" })
      const { entries } = yield* store.list("invoices/", { limit: 2_000 })
      assert.lengthOf(entries, 1_501)
      assert.deepInclude(entries.find(({ value }) => value !== "invoice"), { key: `invoices/${lease}`, value: "me" })
    })))

  it.live("a claim of Synod 0.2.0 holds its lock", () =>
    quiet(Effect.gen(function*() {
      const { operator, store } = yield* serve
      const { lease } = yield* store.leases.grant("1 hour")
      const key = `a/${lease}`
      yield* store.replica.propose({ _tag: "Transact", key, success: [{ _tag: "Put", key, value: "old", lease }] })
      assert.strictEqual((yield* operator("POST", "/locks/a", { ttl: 60 })).status, 409)
      assert.deepInclude(yield* operator("POST", "/locks/a", { lease }), { status: 200, value: "old" })
      assert.isTrue((yield* operator("DELETE", `/locks/a/${lease}`)).released)
    })))

  it.live("no write replaces a claim", () =>
    quiet(Effect.gen(function*() {
      const { operator } = yield* serve
      const { lease, token } = yield* operator("POST", "/locks/a", { ttl: 60 })
      const [key, path] = [`a/${lease}`, `/kv/a%2F${lease}`]
      const refusals = [
        yield* operator("PUT", path, "data"),
        yield* operator("PUT", `${path}/bytes?lease=${lease}`, "data"),
        yield* operator("POST", `${path}/cas`, { expected: "", value: "data" }),
        yield* operator("POST", "/txn", { success: [{ _tag: "Put", key, value: "data", lease }] }),
        (yield* operator("POST", "/batch", { operations: [{ _tag: "Put", key, value: "data" }] })).outcomes[0]
      ]
      for (const refusal of refusals) assert.deepInclude(refusal, { executed: false, reason: "Unsupported" })
      assert.deepEqual((yield* operator("GET", "/locks/a")).holder, { lease, token, value: "" })
      yield* operator("DELETE", `/locks/a/${lease}`)
      assert.strictEqual((yield* operator("PUT", path, "data")).status, 200)
    })))

  it.live("a wait ends with its claim", () =>
    quiet(Effect.gen(function*() {
      const { operator, queued, store } = yield* serve
      yield* operator("POST", "/locks/a", { ttl: 60 })
      const { lease } = yield* store.leases.grant("1 hour")
      const waiting = yield* Effect.forkChild(operator("POST", "/locks/a?wait=60000", { lease }))
      yield* queued("a", 1)
      yield* operator("DELETE", `/locks/a/${lease}`)
      assert.strictEqual((yield* Fiber.join(waiting)).status, 404)
    })))
})

describe("leases and tokens", () => {
  it.live("law: a token cannot use the lease of another prefix", () =>
    quiet(Effect.gen(function*() {
      const { as, operator, revision, store } = yield* serve
      const [bank, shop] = [as("bank"), as("shop")]
      const empty = (yield* bank("POST", "/leases", { ttl: 60 })).lease
      const locking = (yield* bank("POST", "/locks/bank%2Fa", { ttl: 60 })).lease
      const { lease: withoutOwner } = yield* store.leases.grant("1 minute")
      yield* bank("PUT", `/kv/bank%2Fb/bytes?lease=${withoutOwner}`, "")
      const before = yield* revision
      for (const lease of [empty, locking, withoutOwner, before + 1]) {
        const put = [{ _tag: "Put", key: "shop/a", value: "", lease }]
        const answers = yield* Effect.all([
          shop("PUT", `/kv/shop%2Fa/bytes?lease=${lease}`, ""),
          shop("POST", "/txn", { success: put }),
          shop("POST", "/txn", { compare: [{ key: "shop/a", target: "version", value: 1 }], failure: put }),
          shop("POST", "/locks/shop%2Fa", { lease }),
          shop("POST", "/elections/shop%2Fa", { lease }),
          shop("POST", `/leases/${lease}/keepalive`),
          shop("DELETE", `/leases/${lease}`)
        ])
        for (const { status } of answers) assert.strictEqual(status, lease > before ? 404 : 403)
      }
      assert.strictEqual((yield* as("probe")("POST", "/txn", {})).status, 403)
      assert.strictEqual(yield* revision, before)
      assert.strictEqual((yield* as("teller")("DELETE", `/leases/${empty}`)).status, 403)
      assert.strictEqual((yield* as("teller")("POST", `/leases/${locking}/keepalive`)).status, 200)
      assert.strictEqual((yield* operator("PUT", `/kv/other/bytes?lease=${locking}`, "")).status, 200)
      assert.strictEqual((yield* bank("POST", `/locks/bank%2Fa/${locking}/keepalive`)).status, 200)
      assert.strictEqual((yield* operator("DELETE", `/leases/${empty}`)).status, 200)
    })))

  it.live("law: only a token that may use the lease releases its lock", () =>
    quiet(Effect.gen(function*() {
      const { as, operator } = yield* serve
      const teller = as("teller")
      const { lease } = yield* as("bank")("POST", "/locks/bank%2Fa", { ttl: 60 })
      yield* operator("PUT", `/kv/other/bytes?lease=${lease}`, "") // the teller may not write this key
      const deletion = [{ _tag: "Delete", key: `bank/a/${lease}` }]
      const refusals = [
        yield* teller("DELETE", `/locks/bank%2Fa/${lease}`),
        yield* teller("DELETE", `/elections/bank%2Fa/${lease}`)
      ]
      for (const refusal of refusals) assert.strictEqual(refusal._tag, "Forbidden")
      for (const client of [teller, as("bank"), operator]) {
        const deletions = [
          yield* client("DELETE", `/kv/bank%2Fa%2F${lease}`),
          yield* client("POST", "/txn", { success: deletion }),
          (yield* client("POST", "/batch", { operations: deletion })).outcomes[0]
        ]
        for (const refusal of deletions) assert.include(refusal.message, "is a claim")
      }
      assert.isFalse((yield* teller("DELETE", "/locks/bank%2Fa/99999")).released)
      assert.isTrue((yield* as("bank")("DELETE", `/locks/bank%2Fa/${lease}`)).released)
      yield* as("bank")("POST", "/locks/bank%2Fa", { lease })
      assert.isTrue((yield* operator("DELETE", `/locks/bank%2Fa/${lease}`)).released)
    })))

  it.live("a token that is revoked, or loses its grant, loses its streams and waits", () =>
    quiet(Effect.gen(function*() {
      const { as, operator, origin, queued, tokens } = yield* serve
      const open = (name: Name, path: string) =>
        Effect.promise(() => fetch(origin + path, { headers: { authorization: `Bearer ${secretOf(name)}` } }))
      yield* operator("POST", "/locks/bank%2Fa", { ttl: 60 })
      const kept = (yield* open("operator", "/watch")).body!.pipeThrough(new TextDecoderStream()).getReader()
      const streams = []
      const waits = []
      for (const name of ["bank", "teller"] as const) {
        streams.push(yield* open(name, "/watch?prefix=bank/"), yield* open(name, "/elections/bank%2Fa/watch"))
        waits.push(yield* Effect.forkChild(as(name)("POST", "/locks/bank%2Fa?wait=60000", { ttl: 60 })))
      }
      yield* queued("bank%2Fa", 2)
      tokens.replace(fileOf({ operator: grants.operator, teller: grants.shop }))
      for (const stream of streams) assert.include(yield* Effect.promise(() => stream.text()), "event: ")
      assert.deepEqual((yield* Fiber.joinAll(waits)).map(({ status }) => status), [401, 403])
      yield* queued("bank%2Fa", 0)
      yield* operator("PUT", "/kv/afterwards", "")
      for (let text = ""; !text.includes("afterwards");) {
        const { done, value } = yield* Effect.promise(() => kept.read())
        assert.isFalse(done)
        text += value
      }
    })))

  it.live("the backup of a revoked token does not look complete", () =>
    quiet(Effect.gen(function*() {
      const { origin, store, tokens } = yield* serve
      const value = "x".repeat(500_000)
      for (let i = 0; i < 32; i++) yield* store.put(`key ${i}`, value) // more than the buffers of a connection hold
      const headers = { authorization: `Bearer ${secretOf("operator")}` }
      const backup = yield* Effect.promise(() => fetch(`${origin}/backup`, { headers }))
      assert.strictEqual(backup.status, 200)
      tokens.replace(fileOf({ probe: [] }))
      assert.isTrue(yield* Effect.isFailure(Effect.tryPromise(() => backup.text())))
    })))
})
