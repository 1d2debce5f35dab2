/**
 * How the command line selects a scenario: by its name in the catalogue, or by a file of the user that exports a
 * `Scenario` or a model of nodes.
 */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Entry, Opened } from "../../../lab/catalogue/scenarios/Catalog.js"
import { Refusal } from "../../../lab/checker/Checker.js"
import { validSystem } from "../../../lab/checker/internal/validation.js"
import * as Models from "../../../lab/model/Entry.js"
import type { SystemModel } from "../../../lab/model/SystemModel.js"
import { type ModelScenario, ofSystem } from "../../../lab/simulation/ModelScenario.js"
import type { Scenario } from "../../../lab/simulation/Scenario.js"
import * as Simulation from "../../../lab/simulation/Simulation.js"
import { BadInput } from "../../Errors.js"
import type { Chooser } from "../arguments/help.js"
import type { Item } from "../arguments/layout.js"
import type { Offer } from "./userModels.js"
import { chosen } from "./userModels.js"
import { moduleIn, nameAndPart, read, run } from "./userModule.js"

/** The scenarios that a command can run. */
export interface Scenarios {
  readonly entries: { readonly [name: string]: Entry }
  /** The module that has the only entry, for other threads. Undefined for the catalogue. */
  readonly own: { readonly word: string; readonly code: string } | undefined
}

const catalogue: Effect.Effect<Scenarios> = Effect.promise(() =>
  import("../../../lab/catalogue/scenarios/Catalog.js").then(({ entries }) => ({ entries, own: undefined }))
)

/** Returns the scenarios for the words of a command: that of a file, if a word names one, or those of the catalogue. */
export const scenariosFor = (words: ReadonlyArray<string>): Effect.Effect<Scenarios, BadInput> => {
  const word = moduleIn(words)
  return word === undefined
    ? catalogue
    : Effect.flatMap(
      read(word),
      (module) => Effect.map(chosen(module, kinds), (offer) => only(word, module.code, offer))
    )
}

/** Returns the scenarios for another thread, from the code of the module if there is one. */
export const scenariosAgain = (word: string, code: string | undefined): Effect.Effect<Scenarios, BadInput> =>
  code === undefined ? catalogue : Effect.gen(function*() {
    const exports = yield* Effect.promise(() => run(code))
    return only(word, code, yield* chosen({ ...nameAndPart(word), code, exports }, kinds))
  })

const kinds = ["Scenario", "Model"] as const

const only = (
  word: string,
  code: string,
  offer: Extract<Offer, { readonly _tag: (typeof kinds)[number] }>
): Scenarios => ({
  entries: { [word]: offer._tag === "Scenario" ? ofScenario(offer.scenario) : ofModel(offer.entry) },
  own: { word, code }
})

const opened = <P extends Vocabulary>(scenario: Scenario<P>): Opened => ({
  name: scenario.name,
  liars: scenario.liars?.most ?? 0,
  use: (run) => run(scenario)
})

const ofScenario = (scenario: Scenario<Vocabulary>): Entry => ({
  summary: "a scenario of your own",
  nodes: scenario.nodes.length,
  bugs: [],
  open: () => opened(scenario)
})

/** Returns the scenario of a model. Throws the checker's `Refusal` only if the model cannot run at all. */
const scenarioOf = <P extends Vocabulary, H>(model: SystemModel<P, H>): ModelScenario<P> => {
  try {
    return ofSystem(validSystem(model))
  } catch (error) {
    const scenario = error instanceof Refusal ? ofInvalid(model) : undefined
    if (scenario === undefined) throw error
    return scenario
  }
}

/** Returns the scenario of an invalid model if it can start. The faults that such a model declares are ignored. */
const ofInvalid = <P extends Vocabulary, H>(model: SystemModel<P, H>): ModelScenario<P> | undefined => {
  try {
    const { declared: _, ...scenario } = ofSystem(model)
    Simulation.run(scenario, { seed: 1, faults: "none", duration: 1, calm: 1 })
    return scenario
  } catch {
    return undefined
  }
}

const reader: Models.Reader<Opened | string> = {
  actions: (model) => `${model.name} has no nodes to simulate; synod check FILE --walks 1000 takes random walks`,
  system: <P extends Vocabulary, H>(model: SystemModel<P, H>) => {
    const scenario = scenarioOf(model)
    const { unjudged } = scenario
    // no single run can violate `sometimes`
    const properties = model.properties.filter(({ kind }) => kind !== "sometimes")
    const claims = [...properties, ...model.ending?.claims ?? []].map(({ name }) => name)
    const isWorkload = scenario.declared?.ending !== undefined
    const workload = isWorkload ? model as unknown as Opened["workload"] : undefined // it only gets its own values
    return { ...opened(scenario), workload, unjudged, required: model.strict === false ? [] : claims }
  }
}

const ofModel = (entry: Models.Entry): Entry => ({
  summary: entry.summary,
  nodes: 1,
  bugs: Object.keys(entry.mutants),
  open: ({ bug }) => {
    const mutant = bug === undefined ? undefined : String(bug)
    try {
      return Models.build(entry, { mutant }, reader)
    } catch (error) {
      if (error instanceof Refusal) return error.message
      throw error
    }
  }
})

/** Returns the scenarios for the help of a command. */
export const chooser = ({ entries }: Scenarios): Chooser => ({
  choices: ["Protocols", [
    ...Object.entries(entries).map(([name, { summary }]): Item => [name, summary]),
    ["./FILE.ts", "a scenario or a model of your own"]
  ]],
  own: [],
  about: (choice) => {
    const entry = Object.hasOwn(entries, choice) ? entries[choice] : undefined
    if (entry === undefined) return undefined
    return {
      summary: `${choice}: ${entry.summary}`,
      lists: [["Planted bugs (--bug NAME)", entry.bugs.map((name) => [name, ""])]]
    }
  }
})
