import { Effect } from "effect"
import { ActorNode, ActorRef, VirtualActor } from "synod"
import { Look, Matchmaker, Move, Play, Player, Room } from "./game.ts"

export const node = ActorNode.layer([Player, Room, Matchmaker])

export const play = (player: string) =>
  Effect.flatMap(VirtualActor.ref(Matchmaker), ActorRef.tell(new Play({ player })))

export const move = (player: string, to: number) =>
  Effect.flatMap(VirtualActor.ref(Player, player), ActorRef.tell(new Move({ to })))

export const look = (player: string) => Effect.flatMap(VirtualActor.ref(Player, player), ActorRef.ask(new Look()))
