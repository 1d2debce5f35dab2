/** Takes the requests of coordinators to the owners of actors. One for this node needs no call. */
import * as Effect from "effect/Effect"
import type { Caller } from "../../calls/Caller.js"
import type { Host, Partition } from "../../Feature.js"
import type { Principal } from "../../hosts/Driver.js"
import type { Delivery, Epoch } from "../../partition/Epoch.js"
import type { PerEpoch } from "../../partition/PerEpoch.js"
import * as records from "../../rows/records.js"
import { actorKey } from "../../rows/rowKeys.js"
import { ownerReply, transactionType } from "../../rows/transactions.js"
import { nobody, onBehalfOf, principalOf } from "../attempts.js"
import type { Reply, Request } from "./messages.js"
import type { Participant } from "./Participant.js"

type OnReply = (reply: Reply) => void

const from = actorKey(transactionType, "")

export class Owners {
  private replies: Array<readonly [Epoch, OnReply, Reply]> = []

  constructor(
    private readonly host: Host,
    private readonly caller: Caller,
    private readonly participants: PerEpoch<Participant>
  ) {}

  isLocal(partition: number): boolean {
    return this.host.partitions.has(partition)
  }

  /** `onReply` is called in a later turn, unless the epoch `home` has ended. */
  ask(home: Epoch, partition: number, request: Request, onReply: OnReply, principal = nobody): void {
    const epoch = request._tag === "AwaitEpoch" ? undefined : this.host.partitions.get(partition)?.epoch
    if (epoch === undefined) return this.call(home, partition, request, onReply, principal)
    const answer: OnReply = (reply) => this.later(home, onReply, reply)
    home.env.tasks.guard(() => this.participants.of(epoch).handle(request, principal, answer), {
      abort: () => [home, epoch].forEach(({ abort }) => abort())
    })
  }

  readonly serve = ({ epoch }: Partition, delivery: Delivery, request: Request): void =>
    this.participants.of(epoch).handle(request, principalOf(epoch, delivery), (reply) => {
      epoch.reply(delivery, { _tag: "Success", value: { format: "", tag: "", bytes: ownerReply.encode(reply) } })
    })

  private later(...entry: (typeof this.replies)[number]): void {
    const { tasks } = this.host.env
    if (this.replies.push(entry) > 1) return
    tasks.soon(() => {
      const { replies } = this
      this.replies = []
      for (const [home, onReply, reply] of replies) if (home.isOpen) tasks.guard(() => onReply(reply), home)
    })
  }

  /** The call follows the partition to its next owners. If it ends without an answer, only the end of `home` settles its attempt. */
  private call(home: Epoch, partition: number, request: Request, onReply: OnReply, principal: Principal): void {
    const body = onBehalfOf(home.env, records.body.encode(request), principal)
    const call = Effect.match(this.caller.send({ partition, from, body, timeout: Infinity, isVerdict: true }), {
      onSuccess: (outcome) => outcome._tag === "Success" ? ownerReply.decode(outcome.value.bytes) : undefined,
      onFailure: () => undefined
    })
    home.fork(call, (exit) => {
      if (exit._tag === "Success" && exit.value !== undefined) this.later(home, onReply, exit.value)
      else home.abort()
    })
  }
}
