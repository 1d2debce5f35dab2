/**
 * How the command line selects a protocol to verify: by its name in the catalogue, or by a file of the user. A model
 * without a property pack is checked against its own claims, under more and more of its faults.
 */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Entry, Reader } from "../../../lab/model/Entry.js"
import { build } from "../../../lab/model/Entry.js"
import type { Pack, Row, Statement, Subject } from "../../../lab/model/Pack.js"
import type { Property } from "../../../lab/model/Property.js"
import { isLiveness } from "../../../lab/model/Property.js"
import type { SystemModel, Used } from "../../../lab/model/SystemModel.js"
import type { BadInput } from "../../Errors.js"
import type { Chooser } from "../arguments/help.js"
import type { Item } from "../arguments/layout.js"
import { chosen } from "./userModels.js"
import { moduleIn, read } from "./userModule.js"

/** The subjects that a command can verify. `own` is the word that names a file with the only one. */
export interface Subjects {
  readonly subjects: ReadonlyArray<Subject>
  readonly own: string | undefined
}

/** Returns the subjects for the words of a command: that of a file, if a word names one, or those of the catalogue. */
export const subjectsFor = (words: ReadonlyArray<string>): Effect.Effect<Subjects, BadInput> =>
  Effect.gen(function*() {
    const word = moduleIn(words)
    if (word === undefined) {
      const { subjects } = yield* Effect.promise(() => import("../../../lab/catalogue/verified/index.js"))
      return { subjects, own: undefined }
    }
    const offer = yield* chosen(yield* read(word), ["Subject", "Model"])
    const subject = offer._tag === "Subject" ? offer.subject : ofModel(offer.entry)
    return { subjects: [{ ...subject, name: word }], own: word }
  })

/** Returns the protocols for the help of a command. */
export const chooser = ({ subjects }: Subjects): Chooser => ({
  choices: ["Protocols", [
    ...subjects.map(({ name, pack, summary }): Item => [name, `${summary} (${pack.name})`]),
    ["all", "all of them, one after the other"],
    ["./FILE.ts", "a protocol or a model of your own"]
  ]],
  own: [],
  about: (choice) => {
    const subject = subjects.find(({ name }) => name === choice)
    if (subject === undefined) return undefined
    const { mutants, name, pack, summary } = subject
    return {
      summary: `${name}: ${summary} (${pack.name})`,
      lists: [["Planted bugs (--mutant NAME)", Object.entries(mutants)]]
    }
  }
})

/** Faults that belong together: a model that lets nodes return is not judged without that. */
const steps: ReadonlyArray<ReadonlyArray<keyof Used>> = [
  ["drops"],
  ["duplicates"],
  ["partitions", "heals"],
  ["crashes", "restarts"]
]

/** Returns the faults of the rows, from none to all faults of the model. */
const growing = (faults: Used): ReadonlyArray<Used> => {
  const without = { ...faults, drops: 0, duplicates: 0, partitions: 0, heals: 0, crashes: 0, restarts: 0 }
  const rows: Array<Used> = [without]
  for (const names of steps) {
    if (names.every((name) => faults[name] === 0)) continue
    rows.push({ ...rows.at(-1)!, ...Object.fromEntries(names.map((name) => [name, faults[name]])) })
  }
  return rows
}

const rows: Reader<ReadonlyArray<Row>> = {
  actions: (model) => [{ build: (reader) => reader.actions(model) }],
  system: <P extends Vocabulary, H>(model: SystemModel<P, H>) =>
    growing(model.faults).flatMap((faults, at): ReadonlyArray<Row> => {
      // a row has only its own faults: a lossy network without a budget would lose any number of messages
      const reliable = { ...model.network, lossy: false }
      const network = faults.drops < model.faults.drops ? reliable : model.network
      const partitions = faults.partitions < model.faults.partitions
        ? { ...model.partitions, cuts: [] }
        : model.partitions
      const forgetful = faults.restarts < model.faults.restarts ? [] : model.forgetful
      const on = (network: SystemModel<P, H>["network"]): Row => ({
        ...(network.lossy && faults.drops === 0 ? { setting: "lossy network" } : {}),
        build: (reader) => reader.system({ ...model, faults, forgetful, network, partitions })
      })
      return at === 0 && network.lossy ? [on(reliable), on(network)] : [on(network)]
    })
}

const kindOf = <S, R>(property: Property<S, R>): Statement["kind"] =>
  isLiveness(property) ? "liveness" : property.kind === "sometimes" ? "witness" : "safety"

const statementsOf = <S, R>(properties: ReadonlyArray<Property<S, R>>): Pack["statements"] =>
  Object.fromEntries(properties.map((property) => [property.name, { kind: kindOf(property), says: property.name }]))

const statements: Reader<Pack["statements"]> = {
  actions: ({ properties }) => statementsOf(properties),
  system: ({ properties }) => statementsOf(properties)
}

/** Returns a model as a protocol that is checked against its own claims. */
const ofModel = (entry: Entry): Subject => ({
  name: entry.name,
  summary: entry.summary,
  pack: { name: "claims of the model", statements: build(entry, {}, statements), theorems: [] },
  mutants: entry.mutants,
  rows: (mutant) => build(entry, { mutant }, rows)
})
