/**
 * The protocols of `synod verify`, in the order in which a list shows them.
 *
 * @since 0.1.0
 */
import type { Subject } from "../../model/Pack.js"
import { bestEffort, eager } from "./Broadcast.js"
import { echoSubject, oralSubject } from "./Byzantine.js"
import { adaptiveSubject, omegaSubject, timeoutSubject } from "./Detectors.js"
import { subject as floodSet } from "./FloodSet.js"
import { incrementLockSubject, lockSubject, petersonSubject } from "./Locks.js"
import { mutualExclusion } from "./MutualExclusion.js"
import { subject as paxos } from "./Paxos.js"
import { subject as paxosCommit } from "./PaxosCommit.js"
import { subject as pbft } from "./Pbft.js"
import { subject as raft } from "./Raft.js"
import { copies, quorums } from "./Registers.js"
import { ewd840Subject, syncSubject } from "./TerminationDetection.js"
import { subject as twoPhaseCommit } from "./TwoPhaseCommit.js"

/**
 * @since 0.1.0
 * @category catalogue
 */
export const subjects: ReadonlyArray<Subject> = [
  paxos,
  floodSet,
  oralSubject,
  raft,
  pbft,
  twoPhaseCommit,
  paxosCommit,
  quorums,
  copies,
  eager,
  bestEffort,
  echoSubject,
  timeoutSubject,
  adaptiveSubject,
  omegaSubject,
  petersonSubject,
  incrementLockSubject,
  ...mutualExclusion,
  lockSubject,
  ewd840Subject,
  syncSubject
]
