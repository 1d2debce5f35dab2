/**
 * Decides whether a release may host actors, and records it. Only stored values bind it. It reads them only if its Schemas
 * may refuse one that the hosts before it accept, so a usual start reads no actor.
 *
 * | the release | is refused if |
 * |---|---|
 * | has started last | never |
 * | has served before | it cannot read most states of a type |
 * | is new | it cannot read a state that a running host or the last one can, or lacks a migration that they need |
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { isUnsafe } from "../../../codec/translation/differences.js"
import { adviceOn, isUndeclared, namesIn } from "../../../codec/translation/edits.js"
import type { Write } from "../../../protocols/durable-actors/Rows.js"
import { IncompatibleActor, textOf } from "../errors.js"
import { statesOf, storedMessages } from "../rows/listings.js"
import * as records from "../rows/records.js"
import { hashed, part } from "../rows/rowKeys.js"
import type { Environment } from "../runtime/Environment.js"
import { hostsIn } from "../runtime/Membership.js"
import { nameOf as actorName } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import { rowOfFormat, rowOfRank } from "../schemas/Formats.js"
import { ageOf, canRead, type Chain, editsOf, findingsBetween, nameOf, readerIn } from "../schemas/manifests.js"
import type { ActorStoreError } from "../stores/types.js"
import type { Release } from "./Releases.js"

type Failure = ActorStoreError | IncompatibleActor

/** The number of states of each partition that a rollback looks at. */
const sampleSize = 256

/** Returns what may keep a chain from reading the states of a format. */
const obstaclesOf = (chain: Chain, written: records.Manifest): ReadonlyArray<string> => {
  const reader = readerIn(chain, "state", written)
  return reader === undefined
    ? ["version"]
    : findingsBetween(written, reader, "state").filter(isUnsafe).map((one) => `${one.path} ${one.before} ${one.after}`)
}

/** Returns the advice if a chain has lost a line of `renamed` that a format needs. The field would get its default. */
const lostRename = (chain: Chain, others: ReadonlyArray<Chain>, written: records.Manifest): string | undefined => {
  const reader = readerIn(chain, "state", written)
  const findings = reader === undefined ? [] : findingsBetween(written, reader, "state")
  const renamed = others.flatMap((other) => {
    const stage = readerIn(other, "state", written)
    return Object.entries((stage && editsOf(stage, "state").renamed) ?? {})
  })
  const needed = renamed.find(([former, present]) =>
    findings.some((one) => isUndeclared(one) && one.fields!.join() === namesIn(former).join()) &&
    findings.some((one) => one.before === "nothing" && one.fields!.at(-1) === namesIn(present).at(-1))
  )
  return needed && `Keep \`renamed: { ${needed.map((name) => JSON.stringify(name)).join(": ")} }\`, ` +
      "until DurableActors.migrate has finished under a release that has it."
}

const versionAdvice = (type: ActorType, written: records.Manifest): string =>
  ageOf("state", written, type.manifest) === "later"
    ? `Deploy a release with version ${written.version} or a later one.`
    : `Declare a \`migration\` from version ${written.version}, and keep it until DurableActors.migrate has finished.`

/** Says what to write so that a type reads the states of a format, beyond what its `problem` says. */
const adviceFor = (type: ActorType, written: records.Manifest, problem: string): ReadonlyArray<string> => {
  const reader = readerIn(type.chain, "state", written)
  if (reader === undefined) return [versionAdvice(type, written)]
  const findings = findingsBetween(written, reader, "state")
  return [
    ...new Set(
      findings.filter(isUnsafe).map((one) => adviceOn(one, findings)).filter((text) => !problem.includes(text))
    ),
    reader === type.manifest
      ? "Let the Schema accept the stored values, or raise `version` and declare a `migration`."
      : "Let the state of `migration.from` accept the stored values."
  ]
}

class Admission {
  constructor(private readonly env: Environment, private readonly type: ActorType) {}

  /** Returns the Schemas that wrote a state, and why the type cannot read it. */
  private attempt({ id, state }: { readonly id: string; readonly state: records.Value }) {
    const { env: { formats }, type } = this
    return Effect.map(formats.fetch(type, state), (format) => {
      const written = (format ?? type).manifest
      try {
        if (format !== undefined) type.read("state", state, format, id)
        return { written, problem: undefined }
      } catch (error) {
        return { written, problem: `${actorName(type.name, id)} cannot be read: ${textOf(error).replace(/\.$/, "")}.` }
      }
    })
  }

  private refuse(differences: ReadonlyArray<string>): Effect.Effect<never, IncompatibleActor> {
    return Effect.fail(new IncompatibleActor({ type: this.type.name, differences }))
  }

  /** Fails at the first value that the release would lose for its callers. */
  private admitNew(others: ReadonlyArray<Chain>, formats: ReadonlyArray<records.Manifest>) {
    const { env, type, type: { chain, name } } = this
    const store = env.reads.patient
    const isWorse = (written: records.Manifest, obstacle: string) =>
      others.some((other) => !obstaclesOf(other, written).some((one) => one === obstacle || one === "version"))
    const suspects = formats.filter((written) =>
      obstaclesOf(chain, written).some((one) => isWorse(written, one)) || lostRename(chain, others, written)
    )
    const states = Stream.runForEach(
      statesOf(store, name),
      (actor) =>
        Effect.flatMap(this.attempt(actor), ({ problem, written }) => {
          const rename = lostRename(chain, others, written)
          if (rename !== undefined) {
            return this.refuse([`${actorName(name, actor.id)} has a former name of a field.`, rename])
          }
          return problem !== undefined && others.some((other) => canRead(other, "state", written, actor.state))
            ? this.refuse([problem, ...adviceFor(type, written, problem)])
            : Effect.void
        })
    )
    const lacksMigration = (written: records.Manifest) =>
      written.version < type.manifest.version && readerIn(chain, "message", written) === undefined
    const messages = Stream.runForEach(
      Stream.filter(storedMessages(store), (one) => one.type === name),
      (stored) =>
        Effect.flatMap(
          env.formats.manifestOf(stored.message.format),
          (written) =>
            lacksMigration(written) && others.some((other) => canRead(other, "message", written, stored.message))
              ? this.refuse([
                `The ${stored.kind} ${stored.message.tag} for ${
                  actorName(name, stored.id)
                } has version ${written.version}.`,
                versionAdvice(type, written)
              ])
              : Effect.void
        )
    )
    if (suspects.length === 0) return Effect.void
    return Effect.logInfo(`durable actors: the node checks the stored states of ${name} against its Schemas`).pipe(
      Effect.zipRight(states),
      Effect.zipRight(suspects.some(lacksMigration) ? messages : Effect.void)
    )
  }

  /** A few unreadable actors must not keep a team from going back. */
  private admitRollback(formats: ReadonlyArray<records.Manifest>): Effect.Effect<void, Failure> {
    const { env: { reads, tasks }, type } = this
    if (formats.every((written) => obstaclesOf(type.chain, written).length === 0)) return Effect.void
    const sample = Stream.mapEffect(statesOf(reads.patient, type.name, sampleSize), (actor) => this.attempt(actor))
    return Effect.flatMap(Stream.runCollect(sample), (all) => {
      const unreadable = [...all].filter(({ problem }) => problem !== undefined)
      const [first] = unreadable
      if (first === undefined) return Effect.void
      const count = `Of ${all.length} states that were read, ${unreadable.length} cannot be used.`
      const text = [count, first.problem!, ...adviceFor(type, first.written, first.problem!)]
      return 2 * unreadable.length > all.length
        ? this.refuse(text)
        : Effect.sync(() =>
          tasks.log(`this release refuses some actors of ${type.name}, and keeps their data. ${text.join(" ")}`)
        )
    })
  }

  /** Returns the rows that record the release. */
  run(running: ReadonlyArray<Release>): Effect.Effect<ReadonlyArray<Write<Uint8Array>>, Failure> {
    const { env: { formats }, type } = this
    return Effect.gen(this, function*() {
      const prefix = `served/${part(type.name)}`
      const served = [...(yield* formats.rows(prefix, records.servedRow.decode)).values()]
      const last = served.sort((a, b) => a.number - b.number).at(-1)
      if (last !== undefined && type.hasChain(last.formats)) return []
      const ranks = yield* formats.ranks(type.name)
      const names = [...ranks].sort(([, a], [, b]) => a - b).map(([name]) => name)
      const manifestsOf = (all: ReadonlyArray<string>) => Effect.forEach(all, (name) => formats.manifestOf(name))
      const stored = yield* manifestsOf(names.filter((name) => name !== type.format))
      // version 0.3.0 has recorded only the ranks
      const isRollback = served.some((one) => type.hasChain(one.formats)) ||
        (ranks.has(type.format) && !served.some((one) => one.formats[0] === type.format))
      const others: Array<Chain> = [yield* manifestsOf(last?.formats ?? names.slice(-1))]
      for (const release of running) others.push(release.get(type.name)?.chain ?? [])
      yield* isRollback ? this.admitRollback(stored) : this.admitNew(others, stored)
      const own = type.chain.map(nameOf)
      const value = records.servedRow.encode({ number: (last?.number ?? 0) + 1, formats: own })
      const row = { table: "schemas", key: `${prefix}/${hashed(own.join())}`, value } as const
      return ranks.has(type.format) ? [row] : [rowOfRank(type.name, type.format, ranks.size), row]
    })
  }
}

/** Records the Schemas of a node. A host that is refused records nothing. */
export const register = (env: Environment, isHost: boolean): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const { releases, store, types } = env
    const view = yield* store.coordinate([], [])
    const running = isHost ? yield* releases.read(hostsIn(view)) : []
    const all = [...types.values()].map(({ type }) => type)
    const admitted = isHost ? yield* Effect.forEach(all, (type) => new Admission(env, type).run(running)) : []
    const formats = all.flatMap(({ chain }) => chain.map(rowOfFormat))
    const wanted = isHost ? [...formats, releases.row] : formats
    const found = yield* store.get(wanted.map(({ key, table }) => ({ table, partition: 0, key })))
    // each call has a maximum size, and a row comes before those that refer to it
    for (const row of wanted.filter((_, i) => found[i] === undefined)) yield* store.coordinate([row], [])
    for (const rows of admitted) if (rows.length > 0) yield* store.coordinate(rows, [])
  })
