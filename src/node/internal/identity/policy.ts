/**
 * What a protocol does about a disk that has lost data, and what the node then tells its operator.
 *
 * @internal
 */
import { entriesOf, unwrapped, variableIn } from "../../../core/internal/settingText.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Outbox, Vocabulary } from "../../../core/Protocol.js"
import { NodeHalted } from "../../NodeError.js"
import type { Suspicion } from "./formats.js"
import type { Disk, History, Mark } from "./rules.js"

export interface Readmission<P extends Vocabulary> {
  readonly _tag: "Readmit"
  readonly isWaiting: (state: P["state"]) => boolean
  /** A step after which the node waits for its admission under a new number. It also asks `contacts`. */
  readonly withdraw: (state: P["state"], disk: number, contacts: ReadonlyArray<NodeId>, out: Outbox<P>) => P["state"]
}

export type OnLoss<P extends Vocabulary> =
  | Readmission<P>
  /** The node counts as one of the `faults` nodes that may lie. */
  | { readonly _tag: "Tolerate"; readonly faults: number }
  /** `advice` says how to continue if the right folder is lost. */
  | { readonly _tag: "Stop"; readonly advice: string }

export interface DiskPolicy<P extends Vocabulary> {
  readonly onLoss: OnLoss<P>
  /** The effects that could do harm without any message. They wait with the messages of a start. */
  readonly holds?: "events" | "replies"
  /** Called before the start in which an operator accepts the disk. Its first frame precedes the acceptance. */
  readonly onAccept?: () => void
  /** With `Stop`: the protocol needs nothing of its former disks. Each loss is accepted at once, and this is called. */
  readonly onReplaced?: (() => void) | undefined
  /** Whether a node that has always kept its journal in memory may return without it. */
  readonly allowsVolatile?: boolean
  /** The present voters. Defaults to `nodes`. */
  readonly voters?: (state: P["state"]) => ReadonlyArray<NodeId>
  /**
   * Set if all nodes agree on their members, so that different histories always mean different clusters. Returns the
   * one that the protocol keeps and enforces itself, which may be empty. Without it, two groups that have begun apart
   * may come together later, and a history only decides who is wrong when a disk contradicts a mark.
   */
  readonly history?: () => History
}

/** One setting, as `synod node`, a layer of consensus and `ActorNode` name it. */
export const joinSetting = "the setting to join a cluster (SYNOD_JOIN=true for a ClusterNode or an ActorNode, " +
  "--join for `synod node`, or the option `joins` for a layer of consensus)"

export const ofSoleVoter = {
  _tag: "Stop",
  advice: `start it on a blank disk, with the other members in its list of peers, and with ${joinSetting}`
} as const

/** The variable of the environment with the tokens of the disks that an operator has accepted. */
export const acceptance = "SYNOD_ACCEPT_DISK"

/** The token of a disk has only lower case, and that of a machine has the case of its name. */
export const acceptedTokens = (): ReadonlyArray<string> =>
  entriesOf(unwrapped(variableIn(globalThis.process?.env ?? {}, acceptance) ?? "").replace(/\s/g, ","))
    .flatMap((token) => token.includes("@") ? token : token.toLowerCase())

/** The node stops because of its data. No code is at fault. */
export class DiskRefused extends NodeHalted {
  override stack = ""
}

export const causeOf = (disk: Disk, witness: NodeId, mark: Mark): string =>
  mark.disk === disk.id
    ? `its data are an older copy: ${witness} has seen writes that they lack`
    : `its disk is blank, or has replaced another one: ${witness} remembers other data under this name`

export const explain = <P extends Vocabulary>({ cause, token }: Suspicion, onLoss: OnLoss<P>): string => {
  const lastResort = `To accept these data, and the loss of what they lack, start it once with ${acceptance}=${token}`
  return onLoss._tag === "Stop"
    ? `${cause}. Start it on its latest folder. If that is lost, ${onLoss.advice}. ${lastResort}`
    : `${cause}. It does not vote until a majority of the other members has admitted it again. If there is no such ` +
      `majority, start it on its latest folder. ${lastResort}`
}

export const acceptedDespite = (cause: string): string => `an operator has accepted this node, although ${cause}`

export const tooLate = (witness: NodeId): string =>
  `this node has taken part before it reached ${witness}, so acknowledged writes may be lost. Copy the folder of ` +
  `${witness} now, and check the writes from the time before this start. If ${witness} runs on the folder of ` +
  "another cluster, nothing is lost: stop it, and accept the data of this node"

export const foreignData = (nodes: ReadonlyArray<string>): string =>
  `the data of ${nodes.join(", ")} belong to another cluster of the same name`

export const foreignAdvice = "Check the data folders. Keep a wrong one, because it may have writes that the cluster " +
  "lacks, and start its node on the right folder, or as after a lost disk"
