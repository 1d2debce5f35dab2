/** What the stored description of a release says, without its code. */
import * as Result from "effect/Result"
import { createHash } from "node:crypto"
import { Reader, Writer } from "../../../../network/codec/bytes.js"
import { readSide } from "../../../../network/codec/description/description.js"
import { adviceOn, type Edits } from "../../../../network/codec/translation/edits.js"
import { type Finding, findingsOf, Refusal, type Relation } from "../../../../network/codec/translation/relation.js"
import { type EditedSide, relateSides } from "../../../../network/codec/translation/sides.js"
import { jsonOf } from "../../../../network/codec/values/json.js"
import { type Manifest, manifest as layout, type Value } from "../rows/records.js"

/** What a value is. With the tag of a message or the name of a collection it names a Schema. */
export type Kind = "state" | "collection" | "event" | "message" | "success" | "failure"

/** The release of a type, and then those from which it migrates. */
export type Chain = ReadonlyArray<Manifest>

export const partOf = (kind: Kind, tag: string): string => tag === "" ? kind : `${kind} ${tag}`

export const kindOf = (part: string): Kind => part.split(" ", 1)[0] as Kind // a part begins with its kind

export const tagIn = (part: string): string => part.slice(kindOf(part).length + 1)

/** Whether a kind or a part belongs to what an actor is: its state or a collection. */
export const isState = (part: string): boolean => part === "state" || kindOf(part) === "collection"

/** Returns the parts that have a Schema. */
export const partsOf = ({ parts }: Manifest): ReadonlyArray<string> =>
  parts.map(([part]) => part).filter((part) => part !== editsPart)

export const statePartsOf = (manifest: Manifest): ReadonlyArray<string> => partsOf(manifest).filter(isState)

export const messagePartsOf = (manifest: Manifest): ReadonlyArray<string> =>
  partsOf(manifest).filter((part) => kindOf(part) === "message")

/** Returns the kind of a state, or of a row of a collection. */
export const stateKindOf = ({ tag }: Pick<Value, "tag">): Kind => tag === "" ? "state" : "collection"

/** The part of a manifest that has the `Edits` of the other parts, as JSON. */
export const editsPart = "edits"

/** Returns the name of a format. */
export const nameOf = (manifest: Manifest): string =>
  createHash("sha256").update(layout.encode(manifest)).digest("base64url").slice(0, 12)

const textOf = ({ parts }: Manifest, part: string): string | undefined => parts.find(([name]) => name === part)?.[1]

export const editsOf = (manifest: Manifest, part: string): Edits =>
  // `ActorType` has written it
  (JSON.parse(textOf(manifest, editsPart) ?? "{}") as Readonly<Record<string, Edits | undefined>>)[part] ?? {}

/** Whether a release declares that it has removed a collection, or a class of messages or jobs. */
export const hasRemoved = (manifest: Manifest, tag: string): boolean =>
  editsOf(manifest, "state").removed?.includes(tag) === true

/** Returns what precedes the paths of a part in `removed` and `renamed`. */
export const prefixOf = (part: string): string => {
  const [kind, tag] = [kindOf(part), tagIn(part)]
  return kind === "state"
    ? ""
    : kind === "event"
    ? "events."
    : kind === "message" || kind === "collection"
    ? `${tag}.`
    : `${tag}.${kind}.`
}

const sides = new WeakMap<Manifest, Map<string, EditedSide | undefined>>()

export const sideOf = (manifest: Manifest, part: string): EditedSide | undefined =>
  sides.getOrInsertComputed(manifest, () => new Map()).getOrInsertComputed(part, () => {
    const text = textOf(manifest, part)
    return text === undefined ? undefined : {
      ...Result.getOrThrowWith(
        readSide(text),
        (reason) => new TypeError(`the Schema of its ${part} is damaged: ${reason}`)
      ),
      edits: editsOf(manifest, part)
    }
  })

/** The private messages that together mark the type of a `Task`. */
export const taskMarksOf = (type: string): ReadonlyArray<string> => [`${type}.Begin`, `${type}.Poll`, `${type}.Forget`]

export const isOfTask = ({ parts, type }: Manifest): boolean =>
  taskMarksOf(type).every((tag) => parts.some(([name]) => name === partOf("message", tag)))

/** Whether the paths of a part begin within a payload, as those in the options of `Task.make` do. */
export const isInPayload = (manifest: Manifest, part: string): boolean =>
  kindOf(part) === "message" && isOfTask(manifest)

/** Says what to write about one of the findings in a part. */
export const adviceIn = (
  written: Manifest,
  part: string,
  finding: Finding,
  all: ReadonlyArray<Finding>,
  isCarried?: boolean
): string => {
  if (!isInPayload(written, part)) return adviceOn(finding, all, prefixOf(part), isCarried)
  const inPayload = (one: Finding): Finding => ({ ...one, fields: one.fields?.slice(1) ?? [] })
  return adviceOn(inPayload(finding), all.map(inPayload), "", false)
}

/** Whether a value needs a migration to reach a reader, or comes from beyond one. Only states, rows and messages do. */
export const ageOf = (kind: Kind, written: Manifest, reader: Manifest): "earlier" | "same" | "later" => {
  if (!isState(kind) && kind !== "message") return "same"
  // the version of a task is that of its payload, which only its messages have
  if (isState(kind) && written.version !== reader.version && isOfTask(written)) return "same"
  const since = isState(kind) ? "version" : "messageVersion"
  return reader.version < written[since] ? "later" : written.version < reader[since] ? "earlier" : "same"
}

/** Returns the release in a chain that reads the values of another one, if there is one. */
export const readerIn = (chain: Chain, kind: Kind, written: Manifest): Manifest | undefined => {
  const reader = chain.find((stage) => ageOf(kind, written, stage) !== "earlier")
  return reader !== undefined && ageOf(kind, written, reader) === "same" ? reader : undefined
}

/** Whether a chain has a collection, and a migration that the rows of another release must pass lacks it. */
export const hasGap = (chain: Chain, written: Manifest, part: string): boolean =>
  chain.findIndex((stage) => stage.version >= written.version && sideOf(stage, part) === undefined) > 0

const relations = new WeakMap<Manifest, WeakMap<Manifest, Map<string, Relation | undefined>>>()

/** A message never loses a part. Returns undefined if a release lacks the Schema. */
const relationOf = (written: Manifest, reader: Manifest, part: string): Relation | undefined =>
  relations.getOrInsertComputed(written, () => new WeakMap()).getOrInsertComputed(reader, () => new Map())
    .getOrInsertComputed(part, () => {
      const [from, to] = [sideOf(written, part), sideOf(reader, part)]
      return from && to && relateSides(from, to, { isDry: true, lossless: part.startsWith("message") })
    })

/** The paths within a row begin with the name of its collection. */
export const findingsBetween = (written: Manifest, reader: Manifest, part: string): ReadonlyArray<Finding> => {
  const relation = relationOf(written, reader, part)
  const findings = relation === undefined ? [] : findingsOf(relation)
  return kindOf(part) === "collection" ? findings.map((one) => ({ ...one, path: tagIn(part) + one.path })) : findings
}

/** Returns the path of the part of a value that a reader does not accept. Only its code knows more reasons. */
export const refusedPath = (
  written: Manifest,
  reader: Manifest,
  kind: Kind,
  { bytes, tag }: Value
): string | undefined => {
  const relation = relationOf(written, reader, partOf(kind, tag))
  try {
    relation?.run(new Reader(bytes), new Writer())
    return relation === undefined ? "" : undefined
  } catch (error) {
    return error instanceof Refusal ? error.path : undefined
  }
}

export const canRead = (chain: Chain, kind: Kind, written: Manifest, value: Value): boolean => {
  const reader = readerIn(chain, kind, written)
  return reader !== undefined && refusedPath(written, reader, kind, value) === undefined
}

/** Returns a value as JSON text, or undefined if a part of it has a codec that was written by hand. */
export const jsonIn = (manifest: Manifest, kind: Kind, { bytes, tag }: Value): string | undefined =>
  Result.getOrUndefined(Result.try(() => jsonOf(sideOf(manifest, partOf(kind, tag))!.node, bytes)))
