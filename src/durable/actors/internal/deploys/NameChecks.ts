/** Checks that a starting release loses no value through a field that it renames, drops or brings back. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { IncompatibleActor } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type * as records from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import {
  type Chain,
  editsOf,
  editsPart,
  findingsBetween,
  hasRemoved,
  isState,
  kindOf,
  nameOf,
  partOf,
  tagIn
} from "../schemas/manifests.js"
import type { Variant } from "../schemas/roles.js"
import { forgottenRenames } from "./forgottenRenames.js"
import { lostRenames, valuesOf } from "./lostRenames.js"
import { type Failure, lacks, refuse } from "./refusals.js"
import type { Senders } from "./Senders.js"

export class NameChecks {
  constructor(private readonly env: Environment, private readonly type: ActorType, private readonly senders: Senders) {}

  /** `others` are the release that has started last, and then those that hosts may run. */
  admitVanishedFields(others: ReadonlyArray<Chain>, formats: ReadonlyArray<records.Manifest>, part: string) {
    const { env: { reads }, senders, type: { chain, name } } = this
    const found = new Map(formats.map((written) => [nameOf(written), forgottenRenames(chain, others, written, part)]))
    const atHost = (node: string, other: Variant) => {
      const [one] = found.get(other.formats[0]!) ?? []
      const differences = one && [`The host ${node} can store a value in ${one.former}.`, ...one.advice]
      return Effect.succeed(differences && new IncompatibleActor({ type: name, differences }))
    }
    return Effect.gen(this, function*() {
      if ([...found.values()].every(({ length }) => length === 0)) return
      if (others.slice(1).some(([other]) => other && found.get(nameOf(other))?.length)) yield* senders.watch(atHost)
      yield* Stream.runForEach(valuesOf(reads.patient, name, part), ([{ bytes, format }, subject]) => {
        const one = found.get(format)?.find(({ isIn }) => isIn(bytes))
        return one === undefined
          ? Effect.void
          : refuse(this.type, [
            `${subject} ${lacks(chain, part) ? "is stored" : `has a value in ${one.former}`}.`,
            ...one.advice
          ])
      })
    })
  }

  /** An actor that has not been written since the removal of a field still has its value. */
  warnOfReuse([last]: Chain, part: string): void {
    const { env: { tasks }, type: { manifest, name } } = this
    if (last === undefined) return
    const { removed = [] } = editsOf(last, part)
    const paths = (removed.length === 0 ? [] : findingsBetween(last, manifest, part))
      .filter(({ before, fields }) => before === "nothing" && removed.includes(fields!.join(".")))
      .map(({ path }) => path)
    for (const path of hasRemoved(last, tagIn(part)) ? [tagIn(part)] : paths) {
      tasks.log(
        `${name} has ${path} again. Unless DurableActors.migrate has run since its removal, some actors have its former value`
      )
    }
  }

  admitRenames(
    others: ReadonlyArray<Chain>,
    formats: ReadonlyArray<records.Manifest>
  ): Effect.Effect<void, Failure> {
    const { env: { reads }, type: { chain, name } } = this
    const lines = new Map(formats.map((written) => [nameOf(written), lostRenames(chain, others, formats, written)]))
    const parts = [...lines.values()].flatMap((ofFormat) => [...ofFormat.keys()])
    return Effect.forEach(
      new Set(parts.map((part) => isState(part) ? part : kindOf(part))),
      (source) =>
        Stream.runForEach(valuesOf(reads.patient, name, source), ([{ format, tag }, subject]) => {
          const lost = lines.get(format)?.get(partOf(kindOf(source), tag))
          const until = isState(source) || source === "message"
            ? "until DurableActors.migrate has finished"
            : "while such values are kept"
          return lost === undefined ? Effect.void : refuse(this.type, [
            `${subject} has a value in ${lost.stored}, and this release calls that field ${lost.present}.`,
            `Keep ${lost.line} ${until}.`
          ])
        }),
      { discard: true }
    )
  }

  /** A line of `renamed` would merge a later field of the former name into the renamed one. */
  admitStaleRenames(
    running: ReadonlyArray<Chain>,
    formats: ReadonlyArray<records.Manifest>
  ): Effect.Effect<void, Failure> {
    const { env, type } = this
    return Effect.gen(this, function*() {
      const history = yield* env.formats.historyOf(type)
      for (const written of formats) {
        for (const [part] of written.parts) {
          const former = part === editsPart ? undefined : history.staleRenameFor(written, part)
          if (former === undefined) continue
          const format = nameOf(written)
          const values = Stream.filter(
            valuesOf(env.reads.patient, type.name, part),
            ([value]) => value.format === format && value.tag === tagIn(part)
          )
          const subject = running.some(([other]) => other !== undefined && nameOf(other) === format)
            ? "A running host"
            : Option.getOrUndefined(yield* Stream.runHead(values))?.[1]
          if (subject === undefined) continue
          return yield* refuse(this.type, [
            `${subject} has a field ${former} that a release has added after the rename of the earlier one.`,
            `Delete the line for ${former} from \`renamed\`. This release then keeps the values of both fields.`
          ])
        }
      }
    })
  }
}
