/**
 * Verifies the failure detectors by heartbeats: P in rounds, eventual P after stabilisation, and only completeness
 * without a clock. Also verifies Omega, which uses them, against the pack of elections.
 */
import { opinion } from "../../../protocols/failure-detector/Heartbeat.js"
import { leaderOf } from "../../../protocols/failure-detector/Omega.js"
import type { Row, Subject } from "../../model/Pack.js"
import { asynchronous, synchronous } from "../../model/TimeModel.js"
import { bugs } from "../checked/DetectorBugs.js"
import type { Options as Detectors } from "../checked/FailureDetector.js"
import { detectors, stable, suspicions } from "../checked/FailureDetector.js"
import * as Election from "../packs/Election.js"
import * as FailureDetector from "../packs/FailureDetector.js"
import { system } from "../packs/Rows.js"

/** The planted bugs that these rows show. */
const mutantsOf = <const Names extends ReadonlyArray<keyof typeof bugs>>(...names: Names) =>
  Object.fromEntries(names.map((name) => [name, bugs[name].says]))

interface Options extends Detectors {
  readonly limits?: Row["limits"]
}

/** the verifier has checked the name */
const modelOf = (options: Options, mutant: string | undefined) =>
  detectors(options, mutant as keyof typeof bugs | undefined)

const settingOf = ({ count, time, timeout = 3 }: Options): string =>
  time.kind === "partiallySynchronous" ? `${count} nodes, timeout ${timeout}` : `${count} nodes`

const detecting = (options: Options, mutant: string | undefined): Row => {
  const model = modelOf(options, mutant)
  return system(model, FailureDetector.claims(suspicions(model)), {
    setting: settingOf(options),
    limits: options.limits
  })
}

/** The same nodes, observed by the leader that they follow. */
const following = (options: Options, mutant: string | undefined): Row => {
  const model = modelOf(options, mutant)
  const { nodes } = model
  return system(
    model,
    Election.claims({
      nodes,
      led: () => [],
      hasQuorum: () => false,
      leader: (state) => {
        const up = state.nodes.filter((node) => node.up)
        const leaders = new Set(
          up.map(({ state }) => leaderOf(nodes, (node) => opinion(state, node), state.self.id))
        )
        const [leader] = leaders
        return leaders.size === 1 && up.some(({ state }) => state.self.id === leader) ? leader : undefined
      }
    }),
    {
      setting: settingOf(options),
      limits: { "leader possible": "Omega has no terms: its leader is only a hint", ...options.limits }
    }
  )
}

const early = "before the network stabilises, a heartbeat may be late"
const never = "without time bounds, heartbeats may be late again and again"
const short = "the timeout is shorter than the heartbeat interval and the delay together"

/** A fixed timeout: P in rounds, and eventual P after stabilisation only if the timeout is long enough. */
export const timeoutSubject: Subject = {
  name: "timeout-detector",
  summary: "a failure detector with heartbeats and a fixed timeout",
  pack: FailureDetector.pack,
  mutants: mutantsOf("refreshes-the-receiver", "never-suspects"),
  rows: (mutant) => [
    detecting({ count: 3, time: synchronous }, mutant),
    detecting({ count: 3, time: synchronous, crashes: 1 }, mutant),
    detecting({ count: 3, time: synchronous, crashes: 2 }, mutant),
    detecting({
      count: 2,
      time: stable,
      crashes: 1,
      limits: { "strong accuracy": early, "weak accuracy": early }
    }, mutant),
    detecting({
      count: 2,
      time: stable,
      crashes: 1,
      timeout: 1,
      limits: {
        "strong accuracy": early,
        "weak accuracy": early,
        "eventual strong accuracy": short,
        "eventual weak accuracy": short
      }
    }, mutant),
    detecting({
      count: 2,
      time: asynchronous,
      crashes: 1,
      limits: {
        "strong accuracy": never,
        "weak accuracy": never,
        "eventual strong accuracy": never,
        "eventual weak accuracy": never
      }
    }, mutant)
  ]
}

/** A growing timeout: eventual P after stabilisation, although it starts too short. */
export const adaptiveSubject: Subject = {
  name: "adaptive-detector",
  summary: "a failure detector whose timeout grows after each mistake",
  pack: FailureDetector.pack,
  mutants: mutantsOf("never-grows"),
  rows: (mutant) =>
    [0, 1].map((crashes) =>
      detecting({
        count: 2,
        time: stable,
        crashes,
        timeout: 1,
        most: 3,
        limits: { "strong accuracy": early, "weak accuracy": early }
      }, mutant)
    )
}

/** The smallest node that is not suspected. All nodes follow it eventually if the detector is eventually perfect. */
export const omegaSubject: Subject = {
  name: "omega",
  summary: "leader election with a failure detector: the smallest trusted node leads",
  pack: Election.pack,
  mutants: mutantsOf("refreshes-the-receiver"),
  rows: (mutant) => [
    following({ count: 3, time: synchronous, crashes: 2 }, mutant),
    following({ count: 2, time: stable, crashes: 1 }, mutant),
    following({ count: 2, time: stable, crashes: 1, timeout: 1, limits: { "a stable leader": short } }, mutant),
    following({ count: 2, time: asynchronous, crashes: 1, limits: { "a stable leader": never } }, mutant)
  ]
}
