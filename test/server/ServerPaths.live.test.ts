/** Keys in the paths of HTTP requests, with any characters. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { maxKeyBytes } from "synod/cluster/contract/api"
import * as Choice from "synod/core/Choice"
import { askExactly, converse, serve } from "./serverSupport.js"

/** Characters that have a meaning for routers, proxies and file names, or that they fold into others. */
const parts = [
  ..."abcKVZ09;/\\?#%+&=:@,$!*'()~-_ \t\n\u0000\u007f|<>\"^`{}[]",
  ..."İıßẞÅſK\ufeff\u0301é\u{1f600}\u{10ffff}",
  "..",
  "../cli/",
  "//",
  "/cas",
  "%2F",
  "%25",
  "%",
  "A\u030a",
  "kv"
]

const randomKey = (choice: Choice.Choice): string => {
  let key = parts[choice.below(parts.length, "part")]!
  for (let more = choice.below(12, "length"); more > 0; more--) key += parts[choice.below(parts.length, "part")]!
  return key
}

describe("a key in a path", () => {
  it.live("is decoded exactly after encodeURIComponent", () =>
    Effect.gen(function*() {
      const { control, port } = yield* serve()
      const seed = 11
      const choice = Choice.random(seed)
      const known = [
        "user;42",
        "/user",
        "user/",
        "a/../b",
        ".",
        "..",
        "x/cas",
        "cas",
        "%2F",
        "İstanbul",
        "é",
        "e\u0301"
      ]
      const keys = [...known, "k".repeat(maxKeyBytes), "é".repeat(maxKeyBytes / 2)]
      while (keys.length < 100) keys.push(randomKey(choice))
      for (const key of keys) {
        const path = `/kv/${encodeURIComponent(key)}`
        const name = `seed ${seed}: ${JSON.stringify(key)}`
        assert.strictEqual((yield* askExactly(port, "PUT", path, "v")).status, 200, name)
        assert.deepStrictEqual([...control.entries], [[key, "v"]], name)
        const body = JSON.stringify({ expected: "v", value: "w" })
        const compared = yield* askExactly(port, "POST", `${path}/cas`, body)
        assert.deepStrictEqual(JSON.parse(compared.text), { key, written: true, found: "v" }, name)
        assert.deepStrictEqual(JSON.parse((yield* askExactly(port, "GET", path)).text), { key, value: "w" }, name)
        const deleted = yield* askExactly(port, "DELETE", path)
        assert.deepStrictEqual(JSON.parse(deleted.text), { key, existed: true }, name)
      }
    }))

  it.live("is not changed if a client encodes fewer characters", () =>
    Effect.gen(function*() {
      const { control, port } = yield* serve()
      const put = (path: string) =>
        converse(port, `PUT ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 1\r\n\r\nv`)
      for (
        const [path, key] of [
          ["/kv/user;42", "user;42"],
          ["/kv/a+b", "a+b"],
          ["/kv/a%2bb", "a+b"],
          ["/kv/..", ".."],
          ["/kv/User", "User"],
          ["/kv/a?timeout=100", "a"],
          ["http://somewhere/kv/a;b", "a;b"]
        ] as const
      ) {
        assert.match(yield* put(path), /^HTTP\/1.1 200 /, path)
        assert.deepStrictEqual([...control.entries], [[key, "v"]], path)
        control.entries.clear()
      }
      for (
        const [path, status, reason] of [
          ["/kv/user/", 404, "%2F"],
          ["/kv//user", 404, "%2F"],
          ["/kv/a/b", 404, "%2F"],
          ["/kv/a/../b", 404, "%2F"],
          ["/kv/", 400, "this one has 0"],
          ["/kv/a#b", 400, "%23"],
          ["/kv/100%", 400, "%25"],
          ["/kv/ü", 400, "percent-encoded"],
          ["/kv/%ff", 400, "UTF-8"],
          ["/kv/%ed%a0%80", 400, "UTF-8"],
          [`/kv/${"k".repeat(maxKeyBytes + 1)}`, 400, `${maxKeyBytes} bytes`],
          [`/kv/${"k".repeat(20_000)}`, 431, "16384 bytes"]
        ] as const
      ) {
        const answer = yield* put(path)
        assert.match(answer, new RegExp(`^HTTP/1.1 ${status} `), path.slice(0, 40))
        assert.include(answer, reason, path.slice(0, 40))
      }
      assert.strictEqual(control.entries.size, 0)
    }))

  it.live("does not affect the routes without a key", () =>
    Effect.gen(function*() {
      const { ask, port } = yield* serve()
      for (const path of ["/status", "/status/", "/Status", "//health"]) {
        assert.strictEqual((yield* askExactly(port, "GET", path)).status, 200, path)
      }
      assert.strictEqual((yield* ask("GET", "/KV/none")).status, 404)
      assert.include((yield* ask("GET", "/KV/none")).json(), { _tag: "KeyNotFound" })
    }))
})

describe("the name of a member in a path", () => {
  it.live("is also exact, and the answer says whether the member existed", () =>
    Effect.gen(function*() {
      const { control, port } = yield* serve()
      const remove = (path: string) => askExactly(port, "DELETE", `/members/${path}`)
      for (const path of ["b/", "/b", "b%", "b%00", "", "x/../b"]) {
        assert.include([400, 404], (yield* remove(path)).status, path)
      }
      assert.deepStrictEqual(control.removed, [])
      assert.deepStrictEqual(JSON.parse((yield* remove("b;1")).text), { node: "b;1", existed: false })
      assert.deepStrictEqual(JSON.parse((yield* remove("B")).text), { node: "B", existed: false })
      assert.deepStrictEqual(JSON.parse((yield* remove("b")).text), { node: "b", existed: true })
      assert.deepStrictEqual(control.removed, ["b"])
    }))
})

describe("a method that a route does not support", () => {
  it.live("gets 405 with the supported ones; HEAD is a GET without the body", () =>
    Effect.gen(function*() {
      const { control, port } = yield* serve()
      const wrong = yield* askExactly(port, "POST", "/kv/a")
      assert.deepStrictEqual([wrong.status, wrong.headers.allow], [405, "DELETE, GET, HEAD, OPTIONS, PUT"])
      assert.include(wrong.text, "not POST")
      assert.strictEqual((yield* askExactly(port, "GET", "/kv/a/cas")).headers.allow, "OPTIONS, POST")
      const asked = yield* askExactly(port, "OPTIONS", "/members/b")
      assert.deepStrictEqual([asked.status, asked.headers.allow], [204, "DELETE, OPTIONS, PUT"])
      control.entries.set("a", "value")
      const got = yield* askExactly(port, "GET", "/kv/a")
      const head = yield* askExactly(port, "HEAD", "/kv/a")
      assert.deepStrictEqual([head.status, head.text], [200, ""])
      assert.strictEqual(head.headers["content-length"], String(Buffer.byteLength(got.text)))
      assert.strictEqual((yield* askExactly(port, "HEAD", "/kv/none")).status, 404)
    }))
})
