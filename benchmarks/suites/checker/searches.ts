/** Whole searches by the checker, with the counts that each must have. */
import { Catalog } from "synod/catalogue"
import type { Report } from "synod/lab/checker/Checker"
import { check, checkSystem } from "synod/lab/checker/Checker"
import type { Started } from "../../harness/Suite.js"

export interface Size {
  readonly states: number
  /** And initial states. */
  readonly edges: number
}

/** With 7 managers, as Stateright counts. */
export const twoPhaseCommit: Size = { states: 296_448, edges: 2_744_706 }

/** With 5 clients. The counts are ours: those with 1 and 2 clients are Stateright's. */
export const paxos: Size = { states: 4_711_569, edges: 9_551_302 }

export const checksum = (searches: number, { edges, states }: Size): string =>
  `${searches} searches, ${states} states, ${edges} edges`

/** Each search begins with nothing known, and must find the same. */
export const searcher = (states: number, search: () => Size & { readonly bytes?: number }): Started => ({
  run: (n) => {
    const found = Array.from({ length: n / states }, search)
    const { bytes, ...size } = found[0]!
    const isOne = found.every((one) => one.states === size.states && one.edges === size.edges)
    return {
      operations: found.reduce((sum, one) => sum + one.states, 0),
      checksum: isOne ? checksum(found.length, size) : "searches differ",
      ...(bytes === undefined ? {} : { figures: { "bytes a state": bytes } })
    }
  }
})

const checking = (model: string, parameters: { readonly [name: string]: number }, { states }: Size) => async () =>
  searcher(states, () => {
    const report = Catalog.build<Report<unknown>>(
      Catalog.find(model)!,
      { parameters },
      { actions: (built) => check(built), system: (built) => checkSystem(built) }
    )
    const wrong = report.properties.find(({ verdict }) => verdict !== "holds")
    if (wrong !== undefined) throw new Error(`${model}: ${wrong.name} is ${wrong.verdict}`)
    return { states: report.distinctStates, edges: report.generatedStates, bytes: report.bytesPerState }
  })

export const checkTwoPhaseCommit = checking("two-phase-commit", { "resource-managers": 7 }, twoPhaseCommit)

export const checkPaxos = checking("paxos", { clients: 5 }, paxos)
