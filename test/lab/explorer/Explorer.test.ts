import { describe, expect, it } from "@effect/vitest"
import * as Choice from "synod/core/Choice"
import type { Vocabulary } from "synod/core/Protocol"
import type { Place } from "synod/lab/explorer/Explorer"
import { longestPath, ofActions, ofSystem } from "synod/lab/explorer/Explorer"
import { placeToHtml } from "synod/lab/explorer/Html"
import * as Value from "synod/lab/explorer/Value"
import * as ActionModel from "synod/lab/model/ActionModel"
import type { Envelope, SystemModel } from "synod/lab/model/SystemModel"
import * as Transitions from "synod/lab/model/Transitions"
import * as Catalog from "../../models/Catalog.js"
import { seedsTo } from "../../scale.js"
import { pingPong } from "./pingPong.js"

const counting = ActionModel.make<{ readonly n: number }>({
  name: "counter",
  initial: [{ n: 0 }, { n: 5 }],
  actions: [
    { name: "add", reads: ["n"], step: ({ n }) => [{ n: n + 1 }, { n: n + 2 }] },
    { name: "stay", reads: ["n"], step: ({ n }) => [{ n }] }
  ],
  properties: [{ name: "small", kind: "always", holds: ({ n }) => n < 7 }],
  boundary: ({ n }) => n <= 7
})
const counter = ofActions(counting)

const placeOf = (place: Place | string): Place => {
  if (typeof place === "string") throw new Error(place)
  return place
}

describe("Explorer", () => {
  it("identifies a place by an initial state and the events after it, and this is repeatable", () => {
    const place = placeOf(counter.visit([0, 1, 0]))
    expect(place.trace.steps.map(({ state }) => state[0]!.value)).toEqual([0, 2, 3])
    expect(placeOf(counter.visit([0, 1, 0]))).toEqual(place)
    expect(place.initials).toBe(2)
  })

  it("reports whether an event breaks an invariant, changes nothing or leaves the boundary", () => {
    expect(placeOf(counter.visit([1, 0])).next).toEqual([
      { label: "add: n: 6 -> 7", breaks: ["small"], isIdle: false, isBeyond: false },
      { label: "add: n: 6 -> 8", breaks: ["small"], isIdle: false, isBeyond: true },
      { label: "stay", breaks: [], isIdle: true, isBeyond: false }
    ])
    expect(placeOf(counter.visit([1, 1])).next[0]!.breaks).toEqual([]) // it was already violated
  })

  it("explains why a place does not exist", () => {
    expect(counter.visit([])).toBe("there is no initial state without a number: the model has 2")
    expect(counter.visit([2])).toBe("there is no initial state 2: the model has 2")
    expect(counter.visit([0, 0, 3])).toBe("there is no event 3 at step 2: the model has 3")
    expect(counter.visit([0, ...Array.from({ length: longestPath + 1 }, () => 2)])).toMatch(
      /^a path may have at most 1000/
    )
  })

  it("explores systems of nodes by their enabled events, and shows the messages", () => {
    const explorer = ofSystem(pingPong())
    const start = placeOf(explorer.visit([0]))
    const request = start.next.findIndex(({ label }) => label.startsWith("request"))
    const asked = placeOf(explorer.visit([0, request]))
    expect(asked.trace.messages).toHaveLength(1)
    expect(asked.next.map(({ label }) => label)).toContain("deliver a -> b Ping{n: 1}")
  })

  it("has a page for each place, with links to the next places and back", () => {
    const html = placeToHtml(placeOf(counter.visit([1, 0])))
    const links = [...html.matchAll(/href="(\/[\d/]*)"/g)].map(([, href]) => href)
    expect(links).toEqual(["/1/0/0", "/1/0/1", "/1/0/2", "/1", "/0"])
    expect(html).toContain("<span class=\"fails\">violates small</span>")
  })

  it("links to a run that violates a property", () => {
    const explorer = ofActions({ ...counting, boundary: ({ n }) => n <= 9 })
    const violations = explorer.violations()
    expect(violations).toEqual([{ name: "small", path: [1, 1], loop: undefined }])
    expect(placeToHtml(placeOf(explorer.visit([0])), violations)).toContain("<a href=\"/1/1\">small: 1 step</a>")
  })

  it("finds a violating run of a system, by random walks if the search has no time", () => {
    const explorer = ofSystem(pingPong())
    for (const spent of [0, 0.5]) {
      const [violation] = explorer.violations(() => spent)
      const { finding } = placeOf(explorer.visit(violation!.path)).trace
      expect(finding).toBe(`nobody saw a second ping is violated in step ${violation!.path.length - 1}`)
    }
  })

  it("keeps a claim violated that is true again", () => {
    const flip = ofActions(ActionModel.make<{ readonly n: number }>({
      name: "flip",
      initial: [{ n: 0 }],
      actions: [{ name: "flip", reads: ["n"], step: ({ n }) => [{ n: 1 - n }] }],
      properties: [{ name: "zero", kind: "always", holds: ({ n }) => n === 0 }]
    }))
    const html = placeToHtml(placeOf(flip.visit([0, 0, 0])))
    expect(html).toContain("<p class=\"finding bad\">zero is violated in step 1</p>")
    expect(html).toContain(`"violations":[["zero",1]]`)
  })
})

/** Takes a random path, and compares the messages on its page with those that a history has seen leave the nodes. */
const drawsWhatWasSent = <P extends Vocabulary, H>(model: SystemModel<P, H>, seed: number): void => {
  const logging: SystemModel<P, ReadonlyArray<Envelope<unknown>>> = {
    ...model,
    history: { initial: [], onDeliver: (sent) => sent, onSend: (sent, envelope) => [...sent, envelope] },
    properties: [],
    boundary: undefined
  }
  const choice = Choice.random(seed)
  const path = [0]
  let system = Transitions.initial(logging)[0]!
  for (let next = Transitions.successors(logging, system); next.length > 0 && path.length < 15;) {
    path.push(choice.below(next.length, "event"))
    system = next[path.at(-1)!]!.after
    next = Transitions.successors(logging, system)
  }

  const textOf = (from: string, to: string, content: Value.Value) => `${from} ${to} ${Value.text(content)}`
  const sent = system.history.map(({ from, message, to }) => textOf(from, to, Value.of(message)))
  const drawn = placeOf(ofSystem(logging).visit(path)).trace.messages.filter(({ isCopy }) => !isCopy)
    .map(({ content, from, to }) => textOf(from, to, content))
  // a set holds equal messages once
  if (model.network.kind === "set") expect(new Set(drawn)).toEqual(new Set(sent))
  else expect(drawn.toSorted()).toEqual(sent.toSorted())
}

describe("the explorer draws exactly the messages that were sent", () => {
  it.each(["raft", "paxos", "multi-paxos", "paxos-commit", "reliable-link"])("in %s", (name) => {
    Catalog.build(
      Catalog.entries.find((entry) => entry.name === name)!,
      {},
      {
        actions: () => expect.unreachable(),
        system: (model) => {
          for (const seed of seedsTo(3)) drawsWhatWasSent(model, seed)
        }
      }
    )
  })
})
