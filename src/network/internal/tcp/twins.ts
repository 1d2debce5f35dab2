/**
 * Runs `twinRules` on the connections of a node. A report is the only frame that a listener sends, besides heartbeats.
 */
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import type { NodeId } from "../../../core/NodeId.js"
import type { Link } from "./connection.js"
import type { Peers } from "./contacts.js"
import { frame } from "./frame.js"
import { type Established, startOf } from "./handshake.js"
import { areTwins, settleMillis, Verdict, type Visit, Witness } from "./twinRules.js"

const Description = Schema.String.check(Schema.isPattern(/^[ -~]{1,200}$/))

const Which = Schema.Literals(["you", "twin", "neither"])

const Report = Schema.fromJsonString(Schema.Struct({
  process: Schema.String.check(Schema.isPattern(/^[0-9a-f]{16}$/)),
  reach: Which,
  incumbent: Which,
  you: Description,
  twin: Description
}))

const decode = Schema.decodeUnknownOption(Report)

export class Twins {
  private readonly witness = new Witness(() => this.now())
  private readonly verdict: Verdict
  private readonly visits = new WeakMap<Link, Visit & { readonly description: string }>()
  private reportedAt = -Infinity

  /** Without `hasAddresses`, both twins answer a peer that dials their name. */
  constructor(
    private readonly host: Peers,
    private readonly hasAddresses: boolean,
    private readonly now: () => number,
    private readonly onLost: (detail: string) => void
  ) {
    this.verdict = new Verdict(host.process)
  }

  /** True while the verdict on a twin of this process is open. */
  get isContested(): boolean {
    return this.now() - this.reportedAt < settleMillis
  }

  /** Returns a function for the end of the handshake. Call it before the connection replaces an earlier one. */
  accept(socket: Link): (other: Established) => void {
    const { book, inbound, ledger, outbound } = this.host
    const end = this.witness.begin()
    return ({ peer, port, process }) => {
      const place = this.hasAddresses ? `at ${socket.remoteAddress} port ${port}, ` : ""
      const visit = { ...end(peer, process), description: `${place}started ${startOf(process)}` }
      this.visits.set(socket, visit)
      const held = inbound.get(peer)
      const twin = held && this.visits.get(held)
      if (twin === undefined || !areTwins(visit, twin)) return
      ledger.warnOnce(peer, `two running processes have the name ${peer}. Give each process its own name`)
      const reached = this.hasAddresses && book.isConfigured(peer) ? outbound.get(peer)?.process : undefined
      const which = (id: string | undefined) => id === process ? "you" : id === twin.process ? "twin" : "neither"
      const report: typeof Report.Type = {
        process: twin.process,
        reach: which(reached),
        incumbent: which(visit.incumbent),
        you: visit.description,
        twin: twin.description
      }
      socket.write(frame(Buffer.from(JSON.stringify(report))))
    }
  }

  /** Handles a frame of a peer that this node has dialled. Returns false if it is no report. */
  hear(from: NodeId, bytes: Uint8Array): boolean {
    const report = decode(Buffer.from(bytes).toString())
    if (report._tag === "None") return false
    this.reportedAt = this.now()
    const { book, inbound, options, outbound } = this.host
    const { incumbent, process, reach, twin, you } = report.value
    const peers = new Set([...book.configuredPeers(), ...inbound.keys(), ...outbound.keys()])
    if (this.verdict.hear(from, process, reach, peers.size, this.now(), incumbent)) {
      this.onLost(
        `two running processes have the name ${options.node}. This one (${you}) stops, and the other (${twin}) ` +
          "continues. Give each process its own name, or end the other one before you start this one again"
      )
    }
    return true
  }
}
