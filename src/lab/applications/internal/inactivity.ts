/** Finds what holds merely because nothing has happened. The results are valid only after a complete search. */
import type { Application } from "./Application.js"
import type { Worlds } from "./search/Worlds.js"
import { writtenIn } from "./view.js"

export interface Inactivity {
  /** The claim that it concerns. Undefined for all claims. */
  readonly claim?: string
  readonly cause: string
  readonly remedy: string
}

export const inactivityOf = ({ clients }: Application, worlds: Worlds): ReadonlyArray<Inactivity> => {
  const { application: { symmetry }, findings } = worlds.runner
  // of runs that differ only in interchangeable names, the search has followed one
  const blurred = (name: string) => symmetry.reduce((text, one) => text.replaceAll(one, "*"), name)
  const written = writtenIn(worlds.cells)
  const reached = new Set([...findings.reached, ...written].map(blurred))
  const finished = new Set([...findings.finished].map(blurred))

  const ofClaims = [...findings.viewed].flatMap(([claim, viewed]): ReadonlyArray<Inactivity> => {
    const read = [...viewed]
    const strangers = read.filter((name) => isActor(name) && !reached.has(blurred(name)))
    if (strangers.length > 0) {
      const cause = `the claim "${claim}" reads ${strangers.join(", ")}, which no message reaches`
      return [{ claim, cause, remedy: "Correct the id, or add a client that gets there" }]
    }
    if (read.length === 0 || read.some((name) => written.has(name))) return []
    const cause = `the claim "${claim}" reads only what is never written: ${read.join(", ")}`
    return [{ claim, cause, remedy: "Add a client that changes it" }]
  })
  const ofClients = Object.keys(clients).filter((name) => !finished.has(blurred(name))).map((name) => ({
    cause: `the client ${name} succeeds in no run`,
    remedy: "Correct its calls, or catch the error that it expects"
  }))
  return [...ofClaims, ...ofClients]
}

/** Only the name of an actor ends with an id in quotes. */
const isActor = (name: string): boolean => name.endsWith("\"")

export const neverWrittenIn = ({ cells, runner }: Worlds): ReadonlyArray<string> => {
  const viewed = new Set([...runner.findings.viewed.values()].flatMap((names) => [...names]))
  return [...viewed.difference(writtenIn(cells))]
}
