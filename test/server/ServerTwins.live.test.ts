/** The fast routes of the HTTP server give the same answers as the general ones. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { shortType, store } from "synod/cluster/contract/api"
import { converse, maxValueBytes, serve } from "./serverSupport.js"

const keys = ["a", "user;42", "a%2Fb%20%C3%BC", "", "%ff", "a#b", "k".repeat(1_025)]
const queries = [
  "",
  "?timeout=250",
  "?timeout=0",
  "?timeout=1.5",
  "?timeout=",
  "?timeout=1&timeout=2",
  "?level=stale",
  "?level=Stale",
  "?level=stale&timeout=9&other=%ff",
  "?a=/b",
  "?"
]
const bodies = {
  GET: [""],
  DELETE: [""],
  PUT: ["", "value", "\ufeffü", "v".repeat(maxValueBytes + 1)],
  POST: [
    "{\"expected\":null,\"value\":\"ü\"}",
    "\ufeff{\"value\":\"v\",\"expected\":\"old\",\"more\":1}",
    "{\"expected\":null,\"value\":1}",
    "{\"value\":\"v\"}",
    JSON.stringify({ expected: null, value: "v".repeat(maxValueBytes + 1) }),
    "{",
    "[]"
  ]
}

/** Returns the status line, the headers in their order, and the body, without the date. */
const withoutDate = (answer: string): string => answer.replace(/\r\ndate: [^\r]*/i, "")

describe("the routes of the store without a fiber", () => {
  it.live("give the same bytes as those with a fiber for every request of the contract", () =>
    Effect.gen(function*() {
      const { control, port } = yield* serve()
      const ask = (method: string, target: string, body: string, accept = "*/*") => {
        control.entries.clear()
        control.entries.set("a", "old")
        control.levels.length = 0
        control.timeouts.length = 0
        control.fibers = 0
        const head = `${method} ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAccept: ${accept}\r\n`
        return Effect.map(
          converse(port, `${head}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`),
          (answer) => ({
            answer: withoutDate(answer),
            entries: [...control.entries],
            levels: [...control.levels],
            timeouts: [...control.timeouts]
          })
        )
      }
      let direct = 0
      const compare = (method: string, path: string, body: string, accept?: string) =>
        Effect.gen(function*() {
          const name = `${control.answer}: ${method} ${path.slice(0, 40)} ${body.slice(0, 40)}`
          const twin = yield* ask(method, path, body, accept)
          if (control.fibers === 0 && /^HTTP\/1.1 (2|404|5)/.test(twin.answer)) direct++
          const hasFiber = control.fibers > 0
          // a target with a host is left to the general routes
          assert.deepStrictEqual(twin, yield* ask(method, `http://x${path}`, body, accept), name)
          return hasFiber
        })
      for (const { method, url: path } of Object.values(store.routes)) {
        const [first, ...others] = bodies[method as keyof typeof bodies]
        const pathOf = (key: string) => path.replace(":key", key)
        for (const answer of ["ok", "unavailable", "unknown", "die"] as const) {
          control.answer = answer
          assert.isFalse(yield* compare(method, pathOf("a"), first!), `${method} ${path} takes no fiber`)
          assert.isFalse(yield* compare(method, pathOf("absent"), first!))
        }
        control.answer = "ok"
        for (const body of others) yield* compare(method, pathOf("a"), body)
        for (const key of keys) yield* compare(method, pathOf(key), first!)
        for (const query of queries) yield* compare(method, pathOf("a") + query, first!)
      }
      const operations = [
        { _tag: "Get", key: "a" },
        { _tag: "Get", key: "absent", level: "stale" },
        { _tag: "Put", key: "ü", value: "1" },
        { _tag: "Put", key: "", value: "1" },
        { _tag: "CompareAndSet", key: "a", expected: "old", value: "v".repeat(maxValueBytes + 1) },
        { _tag: "Delete", key: "a" }
      ]
      const batches = [
        { operations },
        { operations: ["a", ""] },
        { operations: ["a", { _tag: "Put" }] },
        { operations: [] },
        { operations: Array(1_025).fill(operations[0]) },
        {}
      ]
      for (const answer of ["ok", "unavailable", "unknown", "die"] as const) {
        control.answer = answer
        for (const accept of ["*/*", shortType]) {
          for (const batch of batches) yield* compare("POST", "/batch", JSON.stringify(batch), accept)
        }
      }
      for (const body of ["", "{", "\ufeff{\"operations\":[]}"]) yield* compare("POST", "/batch", body)
      assert.isAtLeast(direct, 50)
    }))
})
