/** The tallies of all partitions of a host, and their part of its report. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import type { HostReport } from "../../../../cluster/contract/actors/data.js"
import { firstGroups, joinGroups } from "../../../../cluster/contract/actors/groups.js"
import type { Environment, Listed } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import { storedTaskOf } from "../schemas/taskNames.js"
import { afterAllKeys } from "../stores/types.js"
import { failureOfLetter, letterIn } from "./letters.js"
import { type Member, type Source, Tally } from "./Tally.js"

/** The number of partitions that a host scans at a time, and the pause before it repeats a failed scan. */
const concurrentScans = 2
const retryMillis = 5_000

const lettersPerRead = 256

const memberOf = (env: Environment, key: string, value: Uint8Array): Effect.Effect<Member, unknown> => {
  const letter = letterIn(value)
  const { cause, id, time } = failureOfLetter(key, letter)
  const of = { id, trouble: "dead letter", name: letter.type, status: null, tag: letter.message.tag, cause } as const
  return Effect.map(storedTaskOf(env, letter), (task) => ({
    of: task === undefined ? of : { ...of, task: {} },
    time,
    example: (task === undefined ? letter.id : task.key ?? task.serialKey ?? "").slice(0, 200),
    release: undefined
  }))
}

const deadLetters: Source = {
  table: "dead_letters",
  prefix: "",
  isMostlyHealthy: false,
  read: (env, key, value) => Effect.suspend(() => memberOf(env, key, value)),
  scan: (env, partition) =>
    Stream.paginate("", (after) =>
      Effect.gen(function*() {
        const { store, tasks } = env
        yield* after === "" ? store.coordinate([], []) : tasks.nextTurn
        const range = { table: "dead_letters", partition, after, before: afterAllKeys, limit: lettersPerRead } as const
        const { hasMore, rows } = (yield* store.scan([range]))[0]!
        const members = yield* Effect.forEach(
          rows,
          ([key, value]) => Effect.map(memberOf(env, key, value), (member) => [key, member] as const)
        )
        return [members, hasMore ? Option.some(rows.at(-1)![0]) : Option.none()] as const
      }))
}

/** An attachment can name the failures of its type. */
type Tallied = Listed & { readonly attachment?: { readonly tallied?: Source } | undefined }

const talliedIn = (env: Environment): ReadonlyArray<Source> => {
  const types: ReadonlyArray<Tallied> = [...env.types.values()]
  return types.flatMap(({ attachment }) => attachment?.tallied ?? [])
}

const newTallies = () => ({
  byPartition: new Map<number, Map<Source, Tally>>(),
  turns: Semaphore.makeUnsafe(concurrentScans)
})

const hosts = new WeakMap<Environment, ReturnType<typeof newTallies>>()

/** Announces a failure in the next write of a row. */
export const suspect = (env: Environment, partition: number, key: string): void => {
  for (const [source, tally] of hosts.get(env)?.byPartition.get(partition) ?? []) {
    if (source.isMostlyHealthy) tally.suspect(key)
  }
}

/** Begins the tallies that an epoch lacks. */
const talliesOf = (epoch: Epoch): ReadonlyArray<Tally> => {
  const { env, partition } = epoch
  const host = hosts.getOrInsertComputed(env, newTallies)
  const own = host.byPartition.getOrInsertComputed(partition, () => {
    epoch.onClose.add(() => host.byPartition.delete(partition))
    return new Map()
  })
  for (const source of [deadLetters, ...talliedIn(env)]) {
    const tally = own.get(source)
    const isSpent = tally?.failure !== undefined && env.tasks.now() - tally.failure.at >= retryMillis
    if (tally !== undefined && !isSpent && !(tally.needsScan && !tally.isCounting)) continue
    tally?.stop()
    own.set(source, new Tally(epoch, source, host.turns))
  }
  return [...own.values()]
}

/** It reads only memory. The first call in an epoch begins the scans. */
export const causesAt = (epochs: ReadonlyArray<Epoch>, limit: number): NonNullable<HostReport["causes"]> => {
  const open = epochs.filter(({ isOpen }) => isOpen).map((epoch) => ({ epoch, tallies: talliesOf(epoch) }))
  const all = open.flatMap(({ tallies }) => tallies)
  const isWhole = ({ failure, isCounting, isCut }: Tally) => !isCounting && failure === undefined && !isCut.troubled
  const overflow = all.some(({ isCut }) => isCut.troubled) ? "there are more failures than a host counts" : null
  return {
    groups: firstGroups(joinGroups(all.flatMap(({ groups }) => groups)), limit),
    partitions: open.filter(({ tallies }) => tallies.every(isWhole)).map(({ epoch }) => epoch.partition),
    isCounting: all.some(({ isCounting }) => isCounting),
    hasAllDeclared: !all.some(({ isCut }) => isCut.declared),
    problem: all.find(({ failure }) => failure !== undefined)?.failure?.text.slice(0, 500) ?? overflow
  }
}
