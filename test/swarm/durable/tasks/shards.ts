/** Reads the shards of a kind of task from the store, and judges whether their states, rows and marks agree. */
import * as Effect from "effect/Effect"
import { call, targetOf } from "../../../../src/durable/actors/internal/calls/calls.js"
import { DurableActors } from "../../../../src/durable/actors/internal/node.js"
import { actorRow, collectionRow, shelfRow } from "../../../../src/durable/actors/internal/rows/records.js"
import { actorKey, generationPrefix, shelfKey } from "../../../../src/durable/actors/internal/rows/rowKeys.js"
import { entryOf, typeOf } from "../../../../src/durable/actors/internal/schemas/ActorType.js"
import { shardIds } from "../../../../src/durable/actors/internal/schemas/taskNames.js"
import type { Definition, Of, State, Stored, Ticket } from "../../../../src/durable/tasks/internal/declaration.js"
import { hasLane, idOf } from "../../../../src/durable/tasks/internal/names.js"
import type { Finding } from "../Finding.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"

/** Sends a shard the request of an operator. */
export const askShard = ({ type }: Definition, id: string, request: Of<"Drop" | "Hurry">) =>
  Effect.flatMap(DurableActors, (node) => call(targetOf(node, type, id), request, "ask", undefined)) as Effect.Effect<
    boolean, // its Schema has decoded it
    { readonly _tag: string },
    DurableActors
  >

/** Returns a function that judges the store. It reports only its first finding, which would otherwise hide those of other judges. */
export const judgeOfStore = ({ violation }: Stage, store: SharedStore, kinds: ReadonlyArray<Definition>) => {
  let finding: Finding | undefined
  return (): void => {
    if (finding !== undefined) return
    finding = Array.from(disagreements(store, kinds))[0]
    if (finding !== undefined) violation(...finding)
  }
}

/** These laws hold after each commit. */
function* disagreements(store: SharedStore, kinds: ReadonlyArray<Definition>): Iterable<Finding> {
  for (
    const { causes, held, name, marks, window, parked, ready, retries, serialKeys, tasks } of shardsOf(store, kinds)
  ) {
    const failed = tasks.filter(({ group }) => group !== undefined)
    const queued = tasks.filter(({ group, isDelayed }) => group === undefined && !isDelayed)
    const counted = causes.flatMap(({ count, group }) => Array.from({ length: count }, () => group))
    const indexed = [...tasks, ...window].filter(({ key, serialKey }) => key !== "" && serialKey !== "")
    const pairs = [
      [
        "a shard has an index of its tasks with both keys",
        serialKeys,
        Array.from(new Map(indexed.map((task) => [idOf(task), task.serialKey])).values())
      ],
      ["the counts of a shard's causes equal its rows", counted, failed.map(({ group }) => group)],
      ["a shard holds the lanes of its failed rows", numbersOf(held), numbersOf(failed.filter(hasLane))],
      ["each due row has one ticket", numbersOf(retries), numbersOf(failed.filter(({ isDelayed }) => !isDelayed))],
      ["each due row has one ticket", numbersOf([...ready, ...parked]), numbersOf(queued)]
    ] as const
    for (const [law, ...lists] of pairs) {
      const [found, expected] = lists.map((list) => JSON.stringify(list.toSorted()))
      if (found !== expected) yield [law, `${name} has ${found}, and its rows say ${expected}`]
    }
    const unmarked = tasks.find(({ earlier }) => earlier !== undefined && !marks.includes(shelfKey(earlier.job)))
    if (unmarked !== undefined) yield ["a row that has been a job has a mark", `${name} has none for #${unmarked.seq}`]
  }
}

/** Returns what the shards still have, although all their tasks have ended. */
export function* leftovers(store: SharedStore, kinds: ReadonlyArray<Definition>): Iterable<Finding> {
  // a task that was given up or discarded has its slot until the shard's next step. `disagreements` compares the index with those
  for (const { name, serialKeys: _index, window: _slots, ...parts } of shardsOf(store, kinds)) {
    for (const [part, { length }] of Object.entries(parts)) {
      if (length > 0) yield ["a task that has ended leaves no row", `${name} has ${length} in its ${part}`]
    }
  }
}

/** Returns the ids of the rows that wait for a time. */
export const delayedIn = (store: SharedStore, kind: Definition): ReadonlyArray<string> =>
  shardsOf(store, [kind]).flatMap(({ tasks }) => tasks.filter(({ isDelayed }) => isDelayed).map(idOf))

const numbersOf = (tickets: ReadonlyArray<Ticket>) => tickets.map(({ seq }) => seq)

const shardsOf = (store: SharedStore, kinds: ReadonlyArray<Definition>) =>
  store.partitionsOf("actors").flatMap((rows) => [...shardsIn(rows, kinds)])

/** The generation of a collection is unique only in its partition. */
function* shardsIn(rows: ReadonlyArray<readonly [string, Uint8Array]>, kinds: ReadonlyArray<Definition>) {
  const byKey = new Map(rows)
  const marks = rows.filter(([key]) => key.startsWith(shelfKey("")))
  for (const { type: { declared, name: kind } } of kinds) {
    const type = typeOf(declared)
    for (const name of shardIds.map((id) => actorKey(kind, id)).filter((key) => byKey.has(key))) {
      const { collections = [], state } = actorRow.decode(byKey.get(name)!)
      const valuesOf = <A = Ticket>(tag: string): ReadonlyArray<A> =>
        collections.filter((head) => head.name === tag).flatMap(({ generation }) =>
          rows.filter(([key]) => key.startsWith(generationPrefix(generation))).map(([, value]) =>
            entryOf(type.read("collection", { ...collectionRow.decode(value), tag }, undefined))[1] as A // its Schema has decoded it
          )
        )
      const { causes = [], window = [] } = (state && type.read("state", state, undefined)) as State ?? {} // likewise
      yield {
        name,
        causes,
        window: window.filter(({ isCancelled }) => !isCancelled),
        serialKeys: valuesOf<string>("serialKeys"),
        marks: marks.filter(([, value]) => shelfRow.decode(value) === name).map(([key]) => key),
        tasks: valuesOf<Stored>("tasks"),
        ready: valuesOf("ready"),
        retries: valuesOf("retries"),
        parked: valuesOf("parked"),
        held: valuesOf("held")
      }
    }
  }
}
