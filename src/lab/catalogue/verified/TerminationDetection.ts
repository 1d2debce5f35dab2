/**
 * Verifies termination detection by a token on a ring (EWD 840), and the specification that it implements. These models
 * have no faults, and the rows differ in size.
 */
import type { Row, Subject } from "../../model/Pack.js"
import { actions } from "../packs/Rows.js"
import * as TerminationDetection from "../packs/TerminationDetection.js"
import type { DetectionMutant, DetectionVariables, Mutant, Variables } from "../published/Ewd840.js"
import { ewd840, ewd840Entries, syncTerminationDetection } from "../published/Ewd840.js"
import { upTo } from "../published/Quorums.js"

const [ring, abstract] = ewd840Entries

/** EWD 840. */
export const ewd840Subject: Subject = {
  name: "ewd840",
  summary: "termination detection by a token on a ring",
  pack: TerminationDetection.pack,
  mutants: ring!.mutants,
  rows: (mutant) =>
    [2, 3, 4].map((nodes): Row =>
      actions(
        ewd840(nodes, mutant as Mutant | undefined), // the verifier has checked the name
        TerminationDetection.claims<Variables>({
          isTerminated: (v) => upTo(nodes - 1).every((n) => v[`node.${n}`]?.isActive === false),
          isDetected: (v) => {
            const zero = v["node.0"]
            return v.token.at === 0 && v.token.color === "white" && zero?.color === "white" && !zero.isActive
          }
        }),
        { setting: `${nodes} nodes` }
      )
    )
}

/** The specification of detection. */
export const syncSubject: Subject = {
  name: "sync-termination-detection",
  summary: "the specification of termination detection: a single step reads the state of all nodes",
  pack: TerminationDetection.pack,
  mutants: abstract!.mutants,
  rows: (mutant) =>
    [3, 5].map((nodes): Row =>
      actions(
        syncTerminationDetection(nodes, mutant as DetectionMutant | undefined),
        TerminationDetection.claims<DetectionVariables>({
          isTerminated: (v) => upTo(nodes - 1).every((n) => v[`node.${n}`] === false),
          isDetected: ({ isDetected }) => isDetected
        }),
        { setting: `${nodes} nodes` }
      )
    )
}
