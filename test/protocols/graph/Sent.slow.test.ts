/** The messages that a node keeps during a long job, for a peer that crashes. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type { Outbox } from "synod/core/Protocol"
import { erased, type Said } from "synod/protocols/graph/Computation"
import { protocol } from "synod/protocols/graph/Supersteps"
import type { Checkpoint, State, Words } from "synod/protocols/graph/Words"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]
const job = { leader: a, number: 1, task: { name: "endless", parameters: {} } }

const varied = (round: number): Said => ({
  columns: [
    new Uint32Array(round % 41).fill(2 ** 32 - 1 - round),
    Float64Array.of(-0, Number.NaN, Infinity, round / 7),
    new Int32Array(round % 29).fill(-round),
    Uint8Array.of(round)
  ].slice(round % 5),
  counts: [round / 3, -1].slice(round % 3)
})

/** Node b, whose message of each round is `saidIn(round)`. */
const nodeOf = (saidIn: (round: number) => Said, isInPlace: boolean, every?: number) => {
  const turn = (round: number) => ({ state: { round }, said: saidIn(round) })
  const computation = erased({ start: () => turn(0), step: ({ round }) => turn(round + 1), result: () => ({}) })
  const { durable, onMessage, start } = protocol({ compute: () => computation, every, isInPlace })
  const sent: Array<readonly [number, Said]> = []
  let kept: ReadonlyArray<Checkpoint> = []
  const used: Partial<Outbox<Words>> = {
    send: (_, message) => message._tag === "Said" && sent.push([message.round, message.said]),
    persist: (record) => kept = durable!.fold(kept, record),
    emit: () => {},
    setTimer: () => {}
  }
  const out = used as Outbox<Words>
  return {
    start: () => start({ id: b, nodes: [a, b] }, kept, out),
    runTo: (state: State, end: number) => {
      for (let round = state.work[0]?.round ?? 0; round < end; round++) {
        state = onMessage(state, a, { _tag: "Said", job, round, said: saidIn(round) }, out)
      }
      return state
    },
    repeated: (state: State, round: number) => {
      sent.length = 0
      onMessage(state, a, { _tag: "Missing", job, round }, out)
      return sent
    }
  }
}

const rounds = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, i) => [first + i, varied(first + i)])

const objectsIn = (value: unknown): number =>
  typeof value === "object" && value !== null
    ? Object.values(value).reduce((sum: number, part) => sum + objectsIn(part), 1)
    : 0

describe.each([false, true])("the kept messages, in place: %s", (isInPlace) => {
  it("are repeated unchanged from any round on", () => {
    const { repeated, runTo, start } = nodeOf(varied, isInPlace)
    const state = runTo(start(), 200)
    for (const first of [0, 1, 63, 64, 65, 191, 192, 200, 201, 300]) {
      expect(repeated(state, first)).toStrictEqual(rounds(first, 200))
    }
  })

  it("survive a restart, and end at the checkpoint that all nodes have", () => {
    const { repeated, runTo, start } = nodeOf(varied, isInPlace, 150)
    expect(repeated(runTo(start(), 290), 150)).toStrictEqual(rounds(150, 290))
    expect(repeated(start(), 0)).toStrictEqual(rounds(0, 150))
    const state = runTo(start(), 290)
    expect(repeated(state, 150)).toStrictEqual(rounds(150, 290))
    expect(repeated(state, 149)).toEqual([])
  })

  it("take far fewer objects than rounds if they are short", () => {
    const { runTo, start } = nodeOf((round) => ({ columns: [Uint32Array.of(round)], counts: [1, 1] }), isInPlace)
    expect(objectsIn(runTo(start(), 2_000))).toBeLessThan(500)
  })
})

it("an earlier state keeps its messages, unless steps are in place", () => {
  const { repeated, runTo, start } = nodeOf(varied, false)
  const state = runTo(start(), 100)
  runTo(state, 200)
  expect(repeated(state, 0)).toStrictEqual(rounds(0, 100))
})
