/** Messages of an Effect cluster, as its senders and its runners make them. */
import { symbol as deliverAt } from "effect/cluster/DeliverAt"
import { make as makeAddress } from "effect/cluster/EntityAddress"
import * as EntityId from "effect/cluster/EntityId"
import * as EntityType from "effect/cluster/EntityType"
import * as Envelope from "effect/cluster/Envelope"
import * as Message from "effect/cluster/Message"
import * as Reply from "effect/cluster/Reply"
import * as ShardId from "effect/cluster/ShardId"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Headers from "effect/http/Headers"
import * as Option from "effect/Option"
import * as PrimaryKey from "effect/PrimaryKey"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"

/** An order has its number as its key, can have a delivery time, and is answered with its price. */
class Payload extends Schema.Class<Payload>("Order")({ number: Schema.Int, at: Schema.DateTimeUtcFromMillis }) {
  [PrimaryKey.symbol]() {
    return String(this.number)
  }
  [deliverAt]() {
    return this.at
  }
}
const Order = Rpc.make("Order", { payload: Payload, success: Schema.Int })

/** A question has no key, so a repeated one is a new question. */
const Question = Rpc.make("Question", { payload: { text: Schema.String }, success: Schema.Int })

/** A count is answered in chunks. */
const Count = Rpc.make("Count", {
  payload: { to: Schema.Int },
  success: RpcSchema.Stream(Schema.Int, Schema.Never),
  primaryKey: ({ to }) => String(to)
})

type AnyRpc = Rpc.Any & Rpc.AnyWithProps
type Sent = Message.OutgoingRequest<AnyRpc>

const sender = (rpc: AnyRpc) => (payload: unknown, to: { readonly entity?: string; readonly shard?: number } = {}) =>
  Effect.map(Snowflake.Generator, (ids): Sent =>
    new Message.OutgoingRequest({
      envelope: Envelope.makeRequest<AnyRpc>({
        requestId: ids.nextUnsafe(),
        address: makeAddress({
          shardId: ShardId.make("default", to.shard ?? 1),
          entityType: EntityType.EntityType.make("Shop"),
          entityId: EntityId.make(to.entity ?? "one")
        }),
        tag: rpc._tag as never,
        payload: payload as never,
        headers: Headers.empty
      }),
      context: Context.empty() as Context.Context<never>,
      rpc,
      annotations: rpc.annotations,
      lastReceivedReply: Option.none(),
      respond: () => Effect.void
    }))

const sendOrder = sender(Order as unknown as AnyRpc)
export const order = (number: number, at = 0, to?: Parameters<typeof sendOrder>[1]) =>
  sendOrder(new Payload({ number, at: DateTime.makeUnsafe(at) }), to)
export const question = sender(Question as unknown as AnyRpc)
export const count = (to: number) => sender(Count as unknown as AnyRpc)(Count.payloadSchema.make({ to }))

const reply = (request: Sent, of: (id: Snowflake.Snowflake) => Reply.Reply<AnyRpc>) =>
  Effect.map(
    Snowflake.Generator,
    (ids) => new Reply.ReplyWithContext({ reply: of(ids.nextUnsafe()), context: request.context, rpc: request.rpc })
  )

export const answer = (request: Sent, value?: number) =>
  reply(
    request,
    (id) => new Reply.WithExit({ id, requestId: request.envelope.requestId, exit: Exit.succeed(value) as never })
  )

export const chunk = (request: Sent, sequence: number) =>
  reply(
    request,
    (id) => new Reply.Chunk({ id, requestId: request.envelope.requestId, sequence, values: [sequence] as never })
  )

export const acknowledge = (request: Sent, { reply }: { readonly reply: Reply.Reply<AnyRpc> }) =>
  Effect.map(Snowflake.Generator, (ids) =>
    new Message.OutgoingEnvelope({
      envelope: new Envelope.AckChunk({
        id: ids.nextUnsafe(),
        address: request.envelope.address,
        requestId: request.envelope.requestId,
        replyId: reply.id
      }),
      rpc: request.rpc
    }))

export const interrupt = ({ envelope: { address, requestId }, rpc }: Sent) =>
  Effect.map(
    Snowflake.Generator,
    (ids) =>
      new Message.OutgoingEnvelope({
        envelope: new Envelope.Interrupt({ id: ids.nextUnsafe(), address, requestId }),
        rpc
      })
  )
