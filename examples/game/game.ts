import { Schema } from "effect"
import { Actor, ActorRef, Mailbox, VirtualActor } from "synod"

const Board = Schema.Record(Schema.String, Schema.Int) // the position of each player in a room
export class Play extends Actor.Message("Play", { player: Schema.String }) {}
export class Move extends Actor.Message("Move", { to: Schema.Int }) {}
export class Look extends Actor.Request("Look", { success: Board }) {}
class Place extends Actor.Message("Place", { player: Schema.String, at: Schema.Int }) {}
class Show extends Actor.Message("Show", { room: ActorRef.schema<Place>(), board: Board }) {}

export const Player = VirtualActor.make("Player", {
  messages: [Move, Look, Show],
  initial: (): Show | null => null,
  mailbox: Mailbox.bounded(64, "drop-oldest") // so a room never waits for a slow player
}).on((self) => ({
  Show: (_, latest) => latest,
  Look: (latest) => Actor.reply(latest?.board ?? {}, latest),
  *Move(latest, { to }) {
    if (latest !== null) yield* ActorRef.tell(latest.room, new Place({ player: self.id, at: to }))
    return latest
  }
}))

export const Room = VirtualActor.make("Room", { messages: [Place], initial: () => Board.make({}) }).on((self) => ({
  *Place(board, { at, player }) {
    const show = new Show({ room: self.ref, board: { ...board, [player]: at } })
    for (const id of Object.keys(show.board)) yield* ActorRef.tell(yield* VirtualActor.ref(Player, id), show)
    return show.board
  }
}))

export const Matchmaker = VirtualActor.singleton("Matchmaker", {
  messages: [Play],
  initial: (): string | null => null // the player who waits for an opponent
}).on({
  *Play(waiting, { player }) {
    if (waiting === null || waiting === player) return player
    const room = yield* VirtualActor.ref(Room, `${waiting} against ${player}`)
    for (const id of [waiting, player]) yield* ActorRef.tell(room, new Place({ player: id, at: 0 }))
    return null
  }
})
