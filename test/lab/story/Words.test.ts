import { Data, Duration, HashMap, Option, Redacted, Schema } from "effect"
import { describe, expect, it } from "vitest"
import type { JobRecord } from "../../../src/durable/actors/internal/journal/Journal.js"
import { abridged } from "../../../src/lab/story/abridged.js"
import { Chronicle } from "../../../src/lab/story/Chronicle.js"
import { excerpt } from "../../../src/lab/story/excerpt.js"
import { pageOf } from "../../../src/lab/story/page.js"
import { scenesOf } from "../../../src/lab/story/scenes.js"
import { linesOf, show } from "../../../src/lab/story/text.js"
import { changesOf } from "../../../src/lab/story/values.js"

class Seat extends Schema.Class<Seat>("Seat")({ row: Schema.Int, owner: Schema.String }) {}
class SoldOut extends Data.TaggedError("SoldOut")<{ readonly seat: number }> {}

const job = (id: string, status: JobRecord["status"] = "started"): JobRecord => (
  {
    _tag: "Job",
    time: 0,
    actor: { type: "Order", id },
    job: { _tag: "Charge" },
    key: id,
    status,
    result: undefined,
    detail: null
  }
)

describe("a value", () => {
  it("looks as its author writes it", () => {
    expect(
      [new SoldOut({ seat: 7 }), Option.some(1n), Option.none(), new Date(0), HashMap.make(["a", new Set([1])])].map((
        one
      ) => show(one))
    )
      .toEqual([
        "SoldOut { seat: 7 }",
        "Some { value: 1n }",
        "None",
        "1970-01-01T00:00:00.000Z",
        `Map { "a" => Set { 1 } }`
      ])
    expect(show(Duration.millis(5))).toMatch(/5 ?m/)
  })

  it("keeps its secrets, and cannot command a terminal", () => {
    expect(show({ "a\n": [Redacted.make("secret")], b: "\u001b\u009b\u202e" })).toBe(
      String.raw`{ a\n: [<redacted>], b: "\u001b\u009b\u202e" }`
    )
  })

  it("shows that a secret has changed, and nothing of it", () => {
    const state = (secret: string) => ({ token: Redacted.make({ secret }) })
    expect(changesOf(state("a"), state("a"))).toEqual([])
    expect(changesOf(state("a"), state("b"))).toEqual(["token: changed (<redacted>)"])
    expect(changesOf(new Map(), new Map([[Redacted.make("a"), 1]]))).toEqual(["state[<redacted>]: added 1"])
  })

  it("is short, however long, deep or circular it is", () => {
    const circle: Array<unknown> = []
    circle.push(circle, circle)
    const many = Array.from({ length: 10_000 }, (_, i) => i)
    for (
      const value of [circle, many, many.join(), new Uint8Array(many), many.reduce<unknown>((next) => ({ next }), 0)]
    ) {
      expect(show(value).length).toBeLessThan(200)
    }
    expect(changesOf([], many)).toHaveLength(8)
  })

  it("shows only its changed parts", () => {
    const state = (owner: string) => ({ name: "x", rows: new Map([["a", [new Seat({ row: 1, owner })]]]) })
    expect(changesOf(state("ann"), state("bob"))).toEqual([`rows["a"][0].owner: "ann" → "bob"`])
    expect(changesOf(`${"x".repeat(500)}a`, `${"x".repeat(500)}b`)[0]).toMatch(/xa" → ".*xb"/)
  })
})

describe("a story", () => {
  it("has one line for a job that ends at once", () => {
    expect(linesOf([job("ann"), job("ann", "succeeded")])).toEqual([`1. Order "ann" runs the job Charge: it succeeds`])
  })

  it("remembers early trouble in bounded memory", () => {
    const chronicle = new Chronicle(() => ({ time: 0, node: undefined }), 100_000)
    for (let i = 0; i < 2_000; i++) chronicle.add({ ...job(i < 2 ? "ann" : `${i}`), bytes: 500 })
    expect(chronicle.records().length).toBeLessThanOrEqual(100)
    expect(chronicle.records().length + chronicle.forgotten).toBe(2_000)
    expect(abridged(scenesOf(chronicle.records()), "", 30).scenes.map(({ who }) => who)).toEqual([
      `Order "ann"`,
      `Order "ann"`
    ])
  })

  it("says that it has left out trouble", () => {
    const { omissions, scenes } = abridged(scenesOf(Array.from({ length: 200 }, (_, i) => job(`${i % 100}`))), "", 30)
    expect(scenes).toHaveLength(16)
    expect(omissions).toEqual([
      "Left out: 184 steps of 92 other Order actors. Repeated, failed or uncertain among them: 92."
    ])
  })

  it("follows a key or a stored id in the failure, and otherwise says how to select an actor", () => {
    const [stores, ...jobs] = scenesOf(Array.from({ length: 99 }, (_, i) => ({ ...job(`u${i}`), key: `key.${i}` })))
    const record = { _tag: "Note", time: 0, kind: "outside", who: { type: "Order", id: "u0" }, text: "" } as const
    const all = [{ ...stores!, record, details: [`hold: "" → "hold_17"`] }, ...jobs]
    expect(abridged(all, "key.7 is held", 30).scenes.map(({ who }) => who)).toEqual([`Order "u7"`])
    expect(abridged(all, "hold_17 is held", 30).scenes.map(({ who }) => who)).toEqual([`Order "u0"`])
    expect(abridged(all, "one is held", 30).omissions[1]).toContain("only the latest steps")
  })

  it("keeps the fault that has ended an attempt among many others", () => {
    const faults = (text: string, length: number) =>
      Array.from({ length }, () => ({ _tag: "Note", time: 0, kind: "fault", who: "a", text } as const))
    const records = [
      job("ann"),
      ...faults("is killed", 1),
      ...faults("is slow", 30),
      job("ann"),
      ...faults("is late", 30)
    ]
    const texts = abridged(scenesOf(records), "", 30).scenes.map(({ text }) => text)
    expect(texts).toContain("is killed")
    expect(texts).not.toContain("is late")
  })

  it("prefers the causes of a named actor to the trouble of others", () => {
    const noise = Array.from({ length: 200 }, (_, i) => job(`${i % 20}`))
    const [cause, named, ...others] = scenesOf([job("bob"), job("ann"), ...noise])
    expect(abridged([cause!, { ...named!, cause }, ...others], "ann", 30).scenes).toContain(cause)
  })

  it("stays text on its page", () => {
    const text = `"><img src=x>`
    const fault = { _tag: "Note", time: 0, kind: "fault", who: text, text } as const
    expect(pageOf([{ ...job(text), job: { _tag: text } }, fault], { title: text, failure: text })).not.toMatch(
      /<img|<script/
    )
  })
})

describe("a fault", () => {
  const note = { _tag: "Note", time: 0, who: "a" } as const
  const kill = { ...note, kind: "fault", text: "is killed", status: { node: "a", isDown: true } } as const
  const losses = (length: number) =>
    Array.from({ length }, (_, i) => ({ ...note, kind: "call", text: `loses ${i}`, isUnusual: true } as const))
  const textsOf = (scenes: ReadonlyArray<{ readonly text: string }>) => scenes.map(({ text }) => text)

  it("stays in an excerpt, as does a crash, however many messages are lost later", () => {
    const crash = { ...losses(1)[0]!, text: "crashes", mark: { kind: "crash" } }
    const texts = textsOf(excerpt(scenesOf([kill, ...losses(50), crash, ...losses(200)]), "", 80))
    expect(texts).toContain("is killed")
    expect(texts).toContain("crashes")
  })

  it("of a node stays among too many others, which are counted", () => {
    const cuts = Array.from({ length: 100 }, (_, i) => ({ ...note, kind: "fault", text: `cut ${i}` } as const))
    const texts = textsOf(excerpt(scenesOf([kill, ...cuts, ...losses(200)]), "", 80))
    expect(texts[0]).toBe("is killed")
    expect(texts).toContainEqual(expect.stringMatching(/left out, with \d+ faults/))
  })

  it("stays in the story of durable actors, also if another one is nearer to the trouble", () => {
    const others = Array.from({ length: 50 }, (_, i) => job(`${i}`))
    const cut = { ...note, kind: "fault", text: "is cut off" } as const
    const records = [kill, cut, ...others, job("ann"), cut, job("ann")]
    expect(textsOf(abridged(scenesOf(records), "", 30).scenes)).toContain("is killed")
  })

  it("is remembered between many lost messages", () => {
    const chronicle = new Chronicle(() => ({ time: 0, node: undefined }), 100_000)
    for (const record of [...losses(500), kill, ...losses(500)]) chronicle.add(record)
    expect(textsOf(scenesOf(chronicle.records()))).toContain("is killed")
  })
})

it("a chronicle that keeps a prepared step keeps its verdict", () => {
  const chronicle = new Chronicle(() => ({ time: 0, node: "n" }), 10_000)
  const actor = { type: "Wallet", id: "a" }
  const part = { attempt: "1", isLast: false }
  const note = { _tag: "Note", time: 0, kind: "call", who: actor, text: "" } as const
  const step = { _tag: "Step", actor, part, outcome: "succeeded", message: { _tag: "Add" }, reminders: [], jobs: [] }
  chronicle.add(step as never)
  for (let i = 0; i < 8; i++) chronicle.add(note)
  chronicle.add({ ...note, verdict: { attempt: "1", isCommitted: true } })
  for (let i = 0; i < 100; i++) chronicle.add(note)
  expect(chronicle.records()[0]).toEqual(expect.objectContaining({ part, fate: undefined }))
})
