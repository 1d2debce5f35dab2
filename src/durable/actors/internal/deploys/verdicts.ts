/** Compares two releases of a type by their descriptions. It uses the translations that the hosts use. */
import { describeSide } from "../../../../network/codec/description/description.js"
import { type Edition, editionDifferences } from "../../../../network/codec/description/editions.js"
import { uncomparedFilters } from "../../../../network/codec/description/ownFilters.js"
import { bare } from "../../../../network/codec/description/typeNames.js"
import { differenceOf, isUnsafe } from "../../../../network/codec/translation/differences.js"
import { isUndeclared, namesIn } from "../../../../network/codec/translation/edits.js"
import type { Finding } from "../../../../network/codec/translation/relation.js"
import type { Manifest } from "../rows/records.js"
import {
  adviceIn,
  type Chain,
  editsOf,
  findingsBetween,
  hasGap,
  hasRemoved,
  isState,
  type Kind,
  kindOf,
  messagePartsOf,
  partsOf,
  prefixOf,
  readerIn,
  sideOf,
  tagIn
} from "../schemas/manifests.js"
import { moveAdvice, movedTags } from "../schemas/roles.js"
import { gapAdvice, keyAdvice, refusesKeys } from "../schemas/rowChanges.js"
import { editionConflict, engineEditionOf } from "./workflowEditions.js"

/**
 * - `Safe`: you can deploy the release, and go back. That also holds for the messages that wait in the store. The
 *   code of your own filters cannot be compared, so a difference names each one that must not have changed.
 * - `OneWay`: you can deploy it, or go back, only under a condition that each such difference names. The earlier release
 *   cannot read all that this one stores or would miss values, or messages that wait would not arrive.
 * - `NeedsMigration`: do not deploy it as it is. Each such difference says what to write.
 *
 * @since 0.4.0
 * @category models
 */
export type Level = "Safe" | "OneWay" | "NeedsMigration"

/**
 * One difference between two releases of a type. `path` names a field as `removed` does, or is empty.
 *
 * @since 0.4.0
 * @category models
 */
export interface Difference {
  readonly type: string
  readonly path: string
  readonly verdict: Level
  readonly message: string
}

type Note = (verdict: Level, path: string, message: string) => void

/** What to do about a Schema that cannot read the earlier values. */
const remedies: Readonly<Record<Kind, string>> = {
  state: "A `migration` with a higher `version` can convert them.",
  collection: "A `migration` with a higher `version` and a function in `rows` can convert them.",
  message: "A `migration` with a higher `version` and a `message` function can convert them.",
  event: "Events are not migrated: keep the earlier Schema, and add a field or a member.",
  success: "Answers are not migrated: keep the earlier Schema, and add a field or a request.",
  failure: "Failures are not migrated: keep the earlier Schema, and add a member."
}

/** The condition for going back from a release that stores messages which the earlier one cannot read. */
const untilHandled =
  "Go back only while no such send, job or reminder is stored, or it waits for the later release to return."

/** What follows if the earlier release meets a value that it does not accept. */
const consequences: Readonly<Record<Kind, string>> = {
  state: "It refuses an actor that has stored such a value.",
  collection: "Its steps crash when they read such a row.",
  message: untilHandled,
  event: "Its subscribers fail at such an event.",
  success: "Its callers die at such an answer, so deploy them first.",
  failure: "Its callers die at such a failure, so deploy them first."
}

const comparePart = (before: Manifest, after: Manifest, part: string, note: Note): void => {
  const [kind, prefix] = [kindOf(part), prefixOf(part)]
  const add = (verdict: Level, { fields = [] }: Finding, message: string) =>
    note(verdict, (prefix + fields.join(".")).replace(/\.$/, ""), `${part}: ${message}`)
  // a Schema without values has stored none
  const forward = findingsBetween(before, after, part).filter((one) => one.before !== "never")
  const { removed = [] } = editsOf(before, part)
  for (const one of forward) {
    const text = adviceIn(before, part, one, forward)
    if (kind === "message" && after.version > before.version && (isUnsafe(one) || isUndeclared(one))) {
      add(
        "NeedsMigration",
        one,
        `${one.path} has changed, and the migration has no \`message\` function. Convert it there.`
      )
    } else if (one.before === "nothing" && removed.includes(one.fields!.join("."))) {
      add(
        "NeedsMigration",
        one,
        `${one.path} was declared as removed, and what has not been written since still has its former value. ` +
          "Take another name, or run DurableActors.migrate and deploy a release without that line first."
      )
    } else if (refusesKeys(part, one)) add("NeedsMigration", one, `${text} ${keyAdvice}`)
    else if (isUnsafe(one)) add("NeedsMigration", one, `${text} ${remedies[kind]}`)
    else if (isUndeclared(one) && (isState(kind) || kind === "message")) add("NeedsMigration", one, text)
    else if (one.change === "skipped" && isState(kind)) {
      add("OneWay", one, `${one.path} is declared as removed: each write deletes its value.`)
    } else if (one.change !== "widened") add("Safe", one, differenceOf(one).message)
  }
  if (forward.some(isUnsafe)) return
  for (const { message, path } of uncomparedFilters(sideOf(before, part)!.node, sideOf(after, part)!.node)) {
    note("Safe", (prefix + namesIn(path).join(".")).replace(/\.$/, ""), `${part}: ${message}`)
  }
  const isUnion = bare(sideOf(after, part)!.node).base.shape.kind === "union"
  for (const one of findingsBetween(after, before, part)) {
    const subject = one.path || "The value"
    if (isUnsafe(one)) {
      const consequence = kind === "event" && isUnion && one.path === "" && one.change === "removed"
        ? "Its subscribers fail at such an event, unless they set `skipUnknown`, so deploy them first."
        : kind === "message" && one.before === "nothing"
        ? `Stop all hosts before you go back. ${untilHandled}`
        : consequences[kind]
      const what = one.before === "nothing" || one.before === "optional" ? "be missing" : `be ${one.before}`
      add("OneWay", one, `${subject} can ${what}, which the earlier release does not accept. ${consequence}`)
    } else if (kind === "message" && isUndeclared(one)) {
      add("OneWay", one, `The earlier release cannot read a message that has a value in ${subject}. ${untilHandled}`)
    } else if (one.change === "skipped" && isState(kind) && one.path.includes("[]", prefix.length)) {
      add(
        "Safe",
        one,
        `After a rollback, a step that rebuilds or removes an element keeps ${subject} only in DurableActors.keptStates.`
      )
    }
  }
  const known = editsOf(before, part).renamed ?? {}
  for (const [former, present] of Object.entries(editsOf(after, part).renamed ?? {})) {
    if (known[former] !== present) {
      note("Safe", prefix + former, `${part}: ${former} is now ${present}. Both releases read both names.`)
    }
  }
  for (const [former, present] of Object.entries(known)) {
    if (Object.hasOwn(editsOf(after, part).renamed ?? {}, former)) continue
    const isKept = !isState(kind) && kind !== "message"
    const advice = isKept ? "Stored events and answers keep their names, so keep the line." : afterMigrate
    note(
      isKept ? "NeedsMigration" : "Safe",
      prefix + former,
      `${part}: ${former} is no longer declared as renamed to ${present}. ${advice}`
    )
  }
}

const afterMigrate =
  "Run DurableActors.migrate under the earlier release first: a host does not start while a stored value needs it."

const compareCollection = (before: Manifest, chain: Chain, part: string, note: Note): void => {
  const [after, name, reader] = [chain[0]!, tagIn(part), readerIn(chain, "collection", before)]
  const add = (verdict: Level, text: string) => note(verdict, name, `The collection ${name} ${text}`)
  if (sideOf(before, part) === undefined && hasRemoved(before, name)) {
    add(
      "NeedsMigration",
      "was declared as removed, and actors may still have its former rows. " +
        "Take another name, or run DurableActors.migrate and deploy a release without that line first."
    )
  } else if (sideOf(before, part) === undefined) {
    add("Safe", "is new. The earlier release keeps its rows, and cannot delete an actor that has some.")
  } else if (hasGap(chain, before, part)) note("NeedsMigration", name, gapAdvice(name))
  else if (sideOf(after, part) !== undefined) {
    if (reader !== undefined) comparePart(before, reader, part, note)
  } else if (chain.some((stage) => hasRemoved(stage, name))) {
    add("OneWay", "is declared as removed: DurableActors.migrate deletes its rows.")
  } else {
    add(
      "NeedsMigration",
      "is gone. Its rows stay, and their actors cannot be deleted. A collection cannot get another name. " +
        `Keep it, or write \`removed: [${JSON.stringify(name)}]\` to delete its rows for good.`
    )
  }
}

const compareParts = (before: Manifest, chain: Chain, note: Note): void => {
  const after = chain[0]!
  for (const part of new Set([before, after].flatMap(partsOf))) {
    if (kindOf(part) === "collection") compareCollection(before, chain, part, note)
  }
  for (const part of partsOf(before)) {
    const [kind, tag] = [kindOf(part), tagIn(part)]
    const reader = readerIn(chain, kind, before)
    if (reader === undefined || kind === "collection") continue
    if (sideOf(reader, part) !== undefined) comparePart(before, reader, part, note)
    else if (kind === "message") {
      const line = `\`removed: [${JSON.stringify(tag)}]\``
      if (hasRemoved(after, tag)) {
        const condition = "Deploy this only when no host sends it and none is stored."
        note("OneWay", tag, `${tag} is declared as removed: those that wait become dead letters. ${condition}`)
      } else {
        note(
          "NeedsMigration",
          tag,
          `${tag} is gone, and may wait in the store. Keep it, or write ${line} to make those dead letters.`
        )
      }
    } else if (kind === "event") {
      note("NeedsMigration", "events", "The type has no events any longer, and some may be stored.")
    } else if (sideOf(after, `message ${tag}`) !== undefined) {
      note("NeedsMigration", tag, `${tag} has lost its ${kind}. ${remedies[kind]}`)
    }
  }
  for (const tag of messagePartsOf(after).filter((part) => sideOf(before, part) === undefined).map(tagIn)) {
    note("OneWay", tag, `${tag} is new, and the earlier release cannot read it. ${untilHandled}`)
  }
}

const compareVersions = (before: Chain, after: Chain, note: Note): void => {
  const [was, is] = [before[0]!.version, after[0]!.version]
  if (is < was) note("NeedsMigration", "", `The version was ${was}, and version ${is} cannot read its states.`)
  else if (readerIn(after, "state", before[0]!) === undefined) {
    note("NeedsMigration", "", `Version ${is} has no \`migration\` from version ${was}. Declare one.`)
  } else if (is > was) note("OneWay", "", `Version ${was} cannot read an actor that version ${is} has stored.`)
  for (const { version } of before.slice(1).filter((stage) => readerIn(after, "state", stage) === undefined)) {
    note("Safe", "", `The migration from version ${version} is gone. ${afterMigrate}`)
  }
}

/** The user does not declare the type of the engine of workflows, so the usual advice does not apply to it. */
const engineDifference = (
  before: Manifest | undefined,
  after: Manifest | undefined
): readonly [Level, string] | undefined => {
  if (before === undefined && engineEditionOf(after) !== undefined) {
    return [
      "OneWay",
      "The engine of workflows is new. Start executions only when all hosts have it, and go back only while none is stored."
    ]
  }
  if (after === undefined && engineEditionOf(before) !== undefined) {
    return [
      "NeedsMigration",
      "The engine of workflows is gone, and nothing would continue its open executions or delete the finished ones. " +
      "Keep it until the store retains none, and then write the description again."
    ]
  }
  const conflict = editionConflict(before, after)
  return conflict.length === 0 ? undefined : ["OneWay", `${conflict.join(" ")} Stop all nodes first.`]
}

/** A release lacks the chain of a type that it does not have. */
export const differencesOf = (
  type: string,
  before: Chain | undefined,
  after: Chain | undefined
): ReadonlyArray<Difference> => {
  const found = new Map<string, Difference>()
  const note: Note = (verdict, path, message) =>
    void found.set(message, { type, path, verdict, message: `${type}: ${message}` })
  const ofEngine = engineDifference(before?.[0], after?.[0])
  if (ofEngine !== undefined) note(ofEngine[0], "", ofEngine[1])
  else if (before === undefined) {
    note("OneWay", "", `The type is new, and the earlier release does not serve it. ${untilHandled}`)
  } else if (after === undefined) {
    note(
      "NeedsMigration",
      "",
      "The type is gone, and nothing would serve its states and its waiting messages. A type cannot get another name."
    )
  } else {
    compareVersions(before, after, note)
    compareParts(before[0]!, after, note)
  }
  return [...found.values()]
}

/** `before` and `after` have the tags of the jobs. */
export const movedClasses = (
  [written, before]: readonly [Manifest, ReadonlyArray<string>],
  [reader, after]: readonly [Manifest, ReadonlyArray<string>]
): ReadonlyArray<Difference> =>
  movedTags({ manifest: written, jobs: before }, { manifest: reader, jobs: after }).map((tag) => ({
    type: reader.type,
    path: tag,
    verdict: "NeedsMigration",
    message: `${reader.type}: ${moveAdvice(tag, before.includes(tag))}`
  }))

/** The fingerprints of the indexes of a type, by their names. */
export type Indexes = ReadonlyMap<string, string>

export const indexNotes = (type: string, before: Indexes, after: Indexes): ReadonlyArray<Difference> =>
  [...new Set([...before.keys(), ...after.keys()])].filter((name) => before.get(name) !== after.get(name)).map(
    (name) => {
      const text = after.has(name)
        ? `${before.has(name) ? "has changed" : "is new"}: its queries are refused until all hosts have built it`
        : "is gone: the queries of the earlier release are refused"
      return { type, path: "", verdict: "Safe", message: `${type}: The index ${name} ${text}.` }
    }
  )

/** Returns what may behave differently because the releases run on different editions of Effect. */
export const editionWarnings = (
  before: readonly [Manifest, Edition],
  after: readonly [Manifest, Edition]
): ReadonlyArray<Difference> =>
  partsOf(before[0]).flatMap((part) => {
    const [from, to] = [before, after].map(([manifest, effect]) => {
      const side = sideOf(manifest, part)
      return side && { description: describeSide(side), effect }
    })
    const { type } = after[0]
    return from === undefined || to === undefined ? [] : editionDifferences(from, to).map(({ message, path }) => (
      {
        type,
        path: prefixOf(part) + namesIn(path).join("."),
        verdict: "OneWay",
        message: `${type}: ${part}: ${message}`
      } as const
    ))
  })
