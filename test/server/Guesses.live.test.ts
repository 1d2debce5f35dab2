/** Law: input that a node would ignore or guess is refused, with its true cause. */
import { expect, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { Tokens } from "synod/cluster/http/tokens"
import { certificatesIn } from "synod/core/internal/certificates"
import { parseFile } from "synod/server/config"
import { quiet } from "../services/support.js"
import { serveStore } from "./realStore.js"

it.live("a refusal names its cause", () =>
  quiet(Effect.gen(function*() {
    const { ask, store } = yield* serveStore()
    yield* store.put("half", "\ud800")
    const refusals = [
      [yield* ask("GET", "/watch?key=k&prefix=z"), 400, "not both"],
      [yield* ask("GET", "/watch", undefined, { "last-event-id": "abc" }), 400, "Last-Event-ID"],
      [yield* ask("GET", "/watch", undefined, { "last-event-id": "9".repeat(16) }), 400, "Last-Event-ID"],
      [yield* ask("GET", "/kv/half/bytes"), 400, "surrogate"],
      [yield* ask("PUT", "/members/%20?role=learner"), 400, "space"],
      [yield* ask("GET", "/kv?revision=9999"), 410, "ahead of this node"],
      [yield* ask("POST", "/txn", `{"compare":[{"key":"k","target":"version","value":"1"}]}`), 400, "compare.0.value"]
    ] as const
    for (const [{ status, text }, ...wanted] of refusals) {
      expect([status, text]).toEqual([wanted[0], expect.stringContaining(wanted[1])])
    }
    expect((yield* ask("GET", "/kv/half")).json().value).toBe("\ud800")
  })))

it.live("a watch from a future revision reports the present one, and begins where it was asked to", () =>
  quiet(Effect.gen(function*() {
    const { origin, store } = yield* serveStore()
    yield* store.put("k", "1")
    const response = yield* Effect.promise(() => fetch(`${origin}/watch?from=3`))
    expect(response.headers.get("synod-cluster")).toBe("synod")
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
    const next = Effect.promise(async () => (await reader.read()).value)
    expect(yield* next).toBe(`event: progress\ndata: {"revision":1}\n\n`)
    for (const value of ["2", "3"]) yield* store.put("k", value)
    expect(yield* next).toContain("event: change\nid: 3@")
    yield* Effect.promise(() => reader.cancel())
  })))

it.effect("a file that repeats a field is refused", () =>
  Effect.gen(function*() {
    const fileOf = (rest: string) => `[{"name":"y","token":"${":".repeat(16)}","grants":[{"role":"write"${rest}}]}]`
    expect(Result.isSuccess(Tokens.parse(fileOf(`,"prefix":"y/"`)))).toBe(true)
    expect(Result.getOrThrow(Result.flip(Tokens.parse(fileOf(`,"prefix":"y/","prefix":""`))))).toContain("two fields")
    expect((yield* Effect.flip(parseFile("f", `{"id":"a","id":"b"}`))).message).toContain("two fields")
  }))

it("a chain that ends anywhere in a BEGIN line has a further, incomplete certificate", () => {
  const begin = "-----BEGIN CERTIFICATE-----"
  const whole = `${begin}\nAAAA\n-----END CERTIFICATE-----\n`
  expect([certificatesIn(whole).length, certificatesIn(whole.trim()).length]).toEqual([1, 1])
  for (let i = 1; i <= begin.length; i++) expect(certificatesIn(whole + begin.slice(0, i))).toHaveLength(2)
})
