/**
 * The digest of what a batch has done: which commands have failed, the results of the others, and the change of the state.
 *
 * It measures values and not bytes or code, and visits only the parts of the state that have changed. Another Schema may give the
 * same value other names or further fields, so results and states are compared only under equal descriptions.
 *
 * @internal
 */
import type { Codec, Reader, Writer } from "../../../../../network/Codec.js"
import { wholeChangeOf } from "../../../../../network/codec/conformance/conformance.js"
import { weightOf } from "../../../../../network/codec/conformance/keyLosses.js"
import { nothing } from "../../../../../network/codec/conformance/Walk.js"
import { type Results, Thrown, Unreadable, type Versioned } from "../batch.js"
import type { Machine } from "../machine.js"
import { isCheckedAt } from "../sequences.js"
import { describe } from "../upgrade/otherSchema.js"
import { machineAt, machinesOf, stagesOf } from "../upgrade/stages.js"
import { mixed } from "./verdicts.js"

export interface BatchDigest {
  /** The log index of the batch. */
  readonly index: number
  readonly failures: number
  /** The hash of the Schema under which `results` was measured. The same for the state. */
  readonly resultSchema: number
  readonly results: number
  readonly stateSchema: number
  readonly state: number
}

/** Returns what two executions of a batch have certainly done in different ways. */
export const differenceOf = (one: BatchDigest, other: BatchDigest): string | undefined => {
  if (one.failures !== other.failures) return "other failures"
  if (one.resultSchema === other.resultSchema && one.results !== other.results) return "other results"
  return one.stateSchema === other.stateSchema && one.state !== other.state ? "another state" : undefined
}

/** Each command has a result or has failed. One whose result has no encoding was executed. */
export const failuresIn = ({ results }: Results<unknown>): ReadonlyArray<number> =>
  [...results.keys()].filter((i) => results[i] instanceof Thrown && !(results[i] instanceof Unreadable))

/** At least the size of an encoded digest. */
export const digestBytes = 33

export const writeDigests = (digests: ReadonlyArray<BatchDigest>, writer: Writer): void => {
  writer.varint(digests.length)
  for (const { failures, index, resultSchema, results, state, stateSchema } of digests) {
    for (const number of [index, failures, resultSchema, results, stateSchema, state]) writer.varint(number)
  }
}

export const readDigests = (reader: Reader): ReadonlyArray<BatchDigest> =>
  Array.from({ length: reader.count() }, () => ({
    index: reader.varint(),
    failures: reader.varint(),
    resultSchema: reader.varint(),
    results: reader.varint(),
    stateSchema: reader.varint(),
    state: reader.varint()
  }))

/** What is known of a machine whose `apply` is the application's, and whose state is in memory. */
export interface Release {
  /** A hash of the text of `apply`. A bundler changes it, and an edit of a helper function does not, so it is only a hint. */
  readonly code: number
  /** The values of `schemasOf` for the digests of this release. */
  readonly schemas: ReadonlyArray<number>
}

/** Identifies both Schemas of a digest. */
const schemasOf = (digest: Pick<BatchDigest, "resultSchema" | "stateSchema">): number =>
  1 + mixed(digest.resultSchema, digest.stateSchema)

/** The part of a digest that a vote has besides the failures (`digests.ts`). */
export const voteOf = (digest: BatchDigest) => ({
  values: mixed(digest.results, digest.state),
  schemas: schemasOf(digest)
})

const hashOf = <A>(codec: Codec<A>): number => weightOf(describe(codec))

/** The hashes of the Schemas in each stage. The results of an earlier stage may have passed through functions of migrations. */
const hashesOf = <S, C, R>(machine: Machine<S, C, R>) =>
  new Map(
    machinesOf(machine).map((one) => {
      const stages = stagesOf(machine)
      const later = one === machine ? [] : stages.slice(stages.findIndex((stage) => stage.machine === one))
      const conversions = later.filter(({ step }) => step.result !== undefined).map(({ until }) => until)
      return [one, { resultSchema: conversions.reduce(mixed, hashOf(machine.result)), stateSchema: hashOf(one.state) }]
    })
  )

/** Undefined for the machines of Synod, and for a state on disk, which executes no command twice. */
export const releaseOf = <S, C, R>(machine: Machine<S, C, R>): Release | undefined =>
  machine.isInitialFixed === true ? undefined : {
    code: weightOf(machine.source),
    schemas: Array.from(hashesOf(machine).values(), schemasOf)
  }

interface Applied<S, R> {
  readonly state: Versioned<S>
  readonly result: Results<R>
}

/** Returns the function that digests the batches of a machine. */
export const digesterOf = <S, C, R>(machine: Machine<S, C, R>) => {
  const hashes = hashesOf(machine)
  return (
    before: Versioned<S>,
    { result, state: after }: Applied<S, R>,
    index: number,
    sequence: number
  ): BatchDigest => {
    const stage = machineAt(machine, before.version)
    const { resultSchema, stateSchema } = hashes.get(stage)! // it has all stages
    let results = 0
    for (const one of result.results) {
      results = mixed(results, one instanceof Thrown ? 1 : wholeChangeOf(machine.result, one, nothing))
    }
    // `initial` may have another form after a restart, and a batch without a check may have changed `before` in place
    const earlier = before.revision === 0 ? nothing : before.state
    const hasChange = result.executed > 0 && isCheckedAt(sequence)
    const state = hasChange ? wholeChangeOf(stage.state, after.state, earlier) >>> 0 : 0
    const failures = failuresIn(result).reduce((hash, position) => mixed(hash, position + 1), 0)
    return { index, failures, resultSchema, results, stateSchema, state }
  }
}
