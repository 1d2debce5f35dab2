/** Checks that a starting release loses no value through a field that it renames, drops or brings back. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { IncompatibleActor } from "../errors.js"
import { removalsOf } from "../schemas/history.js"
import { type Chain, isState, kindOf, nameOf, partOf, partsOf, tagIn } from "../schemas/manifests.js"
import type { Variant } from "../schemas/roles.js"
import { type Dropped, reusedNames, undeclaredDrops } from "./droppedFields.js"
import { lostRenames, valuesOf } from "./lostRenames.js"
import { type Candidate, type Failure, refuse, untilConverted } from "./refusals.js"
import type { Senders } from "./Senders.js"

/** Fails if a stored value or a running host has a field that the release lacks, and has not declared. */
export const admitDrops = Effect.fnUntraced(function*(candidate: Candidate, senders: Senders, part: string) {
  const { formats, running, type: { chain, name } } = candidate
  const found = new Map(formats.map((written) => [nameOf(written), undeclaredDrops(chain, written, part)]))
  const atHost = (node: string, other: Variant) => {
    const [one] = found.get(other.formats[0]!) ?? []
    const differences = one && [`The host ${node} can store a value in ${one.path}.`, ...one.advice]
    return Effect.succeed(differences && new IncompatibleActor({ type: name, differences }))
  }
  if (running.some(([other]) => other && found.get(nameOf(other))?.length)) yield* senders.watch(atHost)
  yield* refuseStored(candidate, found, part)
})

/**
 * An actor that has not been written since the removal of a field still has its value. If one of the `others` has the field,
 * its removal was taken back.
 */
export const admitReuse = Effect.fnUntraced(function*(candidate: Candidate, part: string) {
  const { env, formats, others, type: { chain, name } } = candidate
  const found = new Map<string, ReadonlyArray<Dropped>>()
  for (const remover of formats.filter((one) => removalsOf(one).length > 0)) {
    for (const written of formats) {
      const reusedBy = (reader: Chain) => reusedNames(reader, remover, written, part)
      const known = others.flatMap(reusedBy).map(({ path }) => path)
      const reused = reusedBy(chain).filter(({ path }) => !known.includes(path))
      if (reused.length === 0) continue
      const format = nameOf(written)
      const spent = (yield* env.formats.history({ chain: [remover], name })).spentFor(format)
      found.set(format, [...found.get(format) ?? [], ...reused.filter(({ path }) => !spent.has(path))])
    }
  }
  yield* refuseStored(candidate, found, part)
})

/** Fails at the first state or row that has a value in one of the fields that were found for its format. */
const refuseStored = ({ env, type }: Candidate, found: ReadonlyMap<string, ReadonlyArray<Dropped>>, part: string) => {
  if ([...found.values()].every(({ length }) => length === 0)) return Effect.void
  return Stream.runForEach(valuesOf(env, type, part), ([{ bytes, format }, subject]) => {
    const one = found.get(format)?.find(({ isIn }) => isIn(bytes))
    if (one === undefined) return Effect.void
    const fact = one.path === tagIn(part) ? "is stored" : `has a value in ${one.path}`
    return refuse(type, [`${subject} ${fact}.`, ...one.advice])
  })
}

/** Here `formats` must include that of the release itself, if hosts have run it. */
export const admitRenames = ({ env, formats, others, type }: Candidate): Effect.Effect<void, Failure> => {
  const lines = new Map(formats.map((written) => [nameOf(written), lostRenames(type.chain, others, formats, written)]))
  const parts = [...lines.values()].flatMap((ofFormat) => [...ofFormat.keys()])
  return Effect.forEach(
    new Set(parts.map((part) => isState(part) ? part : kindOf(part))),
    (source) =>
      Stream.runForEach(valuesOf(env, type, source), ([{ format, tag }, subject]) => {
        const lost = lines.get(format)?.get(partOf(kindOf(source), tag))
        const until = isState(source) || source === "message"
          ? untilConverted(type)
          : "while such values are kept"
        return lost === undefined ? Effect.void : refuse(type, [
          `${subject} has a value in ${lost.stored}, and this release calls that field ${lost.present}.`,
          `Keep ${lost.line} ${until}.`
        ])
      }),
    { discard: true }
  )
}

/** A line of `renamed` would merge a later field of the former name into the renamed one. */
export const admitStaleRenames = Effect.fnUntraced(function*({ env, formats, running, type }: Candidate) {
  const history = yield* env.formats.historyOf(type)
  for (const written of formats) {
    for (const part of partsOf(written)) {
      const former = history.staleRenameFor(written, part)
      if (former === undefined) continue
      const format = nameOf(written)
      const values = Stream.filter(
        valuesOf(env, type, part),
        ([value]) => value.format === format && value.tag === tagIn(part)
      )
      const subject = running.some(([other]) => other !== undefined && nameOf(other) === format)
        ? "A running host"
        : Option.getOrUndefined(yield* Stream.runHead(values))?.[1]
      if (subject === undefined) continue
      return yield* refuse(type, [
        `${subject} has a field ${former} that a release has added after the rename of the earlier one.`,
        `Delete the line for ${former} from \`renamed\`. This release then keeps the values of both fields.`
      ])
    }
  }
})
