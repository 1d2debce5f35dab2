/**
 * A simulated operator of a cluster. It adds and removes voters and learners, one or several at once, and transfers the
 * leadership. It repeats each request with the same id until an answer states the result.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Administration, Answered, Change } from "../../../protocols/replication/Types.js"
import type { Client, ClientApi } from "../../simulation/Scenario.js"
import type { Replicated } from "./KeyValueClients.js"

/**
 * @since 0.1.0
 * @category models
 */
export class Operator implements Client<Replicated> {
  private request: Administration | undefined
  private node: NodeId
  private sequence = 0
  private tries = 0

  constructor(
    private readonly api: ClientApi<Replicated>,
    private readonly index: number,
    private readonly done: () => void
  ) {
    this.node = api.nodes[api.choose(api.nodes.length, "node")]!
  }

  onWake(): void {
    const { api } = this
    if (this.request === undefined) {
      if (api.isClosing()) return
      this.request = this.next()
      this.tries = 0
    }
    api.ask(this.node, this.request, 800)
  }

  private next(): Administration {
    const { api } = this
    const any = (): NodeId => api.nodes[api.choose(api.nodes.length, "member")]!
    if (api.choose(4, "operation") === 3) {
      return { _tag: "TransferLeadership", to: api.choose(2, "to") === 0 ? undefined : any() }
    }
    const changes = Array.from({ length: 1 + api.choose(3, "changes") }, (): Change => {
      const id = any()
      switch (api.choose(4, "change")) {
        case 0:
        case 1:
          return { _tag: "AddVoter", id }
        case 2:
          return { _tag: "AddLearner", id, promote: api.choose(2, "promote") === 0 }
        default:
          return { _tag: "Remove", id }
      }
    })
    return { _tag: "ChangeMembership", id: `${this.index}.${++this.sequence}`, changes }
  }

  onReply(reply: Answered<unknown> | undefined): void {
    const { api } = this
    const isOver = reply?._tag === "MembershipChanged" || reply?._tag === "LeadershipTransferred" ||
      (reply?._tag === "Refused" && reply.refusal !== "NotReady" && reply.refusal !== "Busy")
    if (isOver) this.done()
    if (isOver || ++this.tries > 30) this.request = undefined
    if (reply?._tag === "NotLeader" && reply.leader !== undefined) this.node = reply.leader
    else if (!isOver) this.node = api.nodes[api.choose(api.nodes.length, "node")]!
    api.sleep(isOver ? 100 + api.choose(600, "think") : 10 + api.choose(90, "backoff"))
  }
}
