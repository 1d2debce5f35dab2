/** A type of virtual actors that records what happens to it, and the laws that such a record must obey. */
import { Effect, Schema } from "effect"
import { Actor, ActorNode, ActorRef, ActorSystem, VirtualActor } from "synod"
import { TestCluster } from "synod/testing"
import { expect } from "vitest"

export class Note extends Actor.Message("Note", { from: Schema.String, number: Schema.Int }) {}
export class Where extends Actor.Request("Where", { success: Schema.String }) {}
export class Crash extends Actor.Message("Crash") {}
export class Quit extends Actor.Message("Quit") {}

export interface Pauses {
  readonly initial?: (id: string) => number
  readonly note?: (id: string) => number
  readonly stopping?: (id: string) => number
}

const pause = (millis: number | undefined) => millis ? Effect.sleep(millis) : Effect.void

export const makeWorld = (pauses: Pauses = {}, options: VirtualActor.Options = {}) => {
  /** The node of each id that has begun its `initial`, and has not ended its finalizers. */
  const active = new Map<string, string>()
  const overlaps: Array<string> = []
  const starts: Array<string> = []
  const saved: Array<string> = []
  const notes = new Map<string, Array<number>>()

  const Player = VirtualActor.make("Player", {
    messages: [Note, Where, Crash, Quit],
    *initial({ id }) {
      const { node } = yield* ActorSystem.ActorSystem
      if (active.has(id)) overlaps.push(`${id} at ${active.get(id)} and ${node}`)
      active.set(id, node)
      starts.push(id)
      yield* Effect.addFinalizer(() => Effect.sync(() => active.get(id) === node && active.delete(id)))
      yield* pause(pauses.initial?.(id))
      return { id, node, count: 0 }
    },
    *stopping({ count, id }, reason) {
      yield* pause(pauses.stopping?.(id))
      saved.push(`${id} ${count} ${reason._tag}`)
    },
    ...options
  }).on((self) => ({
    *Note(state, { from, number }) {
      yield* pause(pauses.note?.(state.id))
      notes.getOrInsert(`${from} ${state.id}`, []).push(number)
      return { ...state, count: state.count + 1 }
    },
    Where: (state) => Actor.reply(state.node, state),
    Crash: () => Effect.die("on purpose"),
    Quit: (state) => {
      self.stop()
      return state
    }
  }))

  const sent = new Map<string, number>()
  /** Tells an id the next number of this sender. */
  const note = (from: string, id: string) =>
    Effect.flatMap(VirtualActor.ref(Player, id), (ref) => {
      const number = sent.get(`${from} ${id}`) ?? 0
      sent.set(`${from} ${id}`, number + 1)
      return ActorRef.tell(ref, new Note({ from, number }))
    })
  const where = (id: string, timeout = 5_000) =>
    Effect.flatMap(VirtualActor.ref(Player, id), ActorRef.ask(new Where(), { timeout }))
  const whereAll = (ids: ReadonlyArray<string>, timeout?: number) =>
    Effect.forEach(ids, (id) => where(id, timeout), { concurrency: "unbounded" })

  const layer = (settings: ActorNode.Options = {}) => ActorNode.layer([Player], { partitions: 16, ...settings })
  const cluster = <const Name extends string>(nodes: ReadonlyArray<Name>) =>
    Effect.tap(
      TestCluster.make(() => layer(), { nodes, allowsDefect: (defect) => defect === "on purpose" }),
      () => Effect.sleep("4 seconds")
    )

  const expectAllInOrder = () => {
    expect(overlaps).toEqual([])
    for (const [pair, count] of sent) expect(notes.get(pair), pair).toEqual(Array.from({ length: count }, (_, i) => i))
  }
  return { Player, active, cluster, expectAllInOrder, layer, note, notes, overlaps, saved, starts, where, whereAll }
}

export const idsUpTo = (count: number) => Array.from({ length: count }, (_, i) => `p${i}`)
