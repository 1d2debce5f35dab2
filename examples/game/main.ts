/** One node of the game. It takes a command from each line of its input. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Stream } from "effect"
import { createInterface } from "node:readline"
import { look, move, node, play } from "./node.ts"

const obey = Effect.fn(function*(line: string) {
  const [, command, player = "", to] = /^(\w+) (\w+)(?: (\d{1,9}))?$/.exec(line.trim()) ?? []
  if (command === "play") yield* play(player)
  else if (command === "move" && to !== undefined) yield* move(player, Number(to))
  else if (command === "look") yield* Console.log(yield* look(player))
  else yield* Console.log("the commands are: play NAME, move NAME NUMBER, look NAME")
}, Effect.catch(Effect.logWarning))

Stream.suspend(() => Stream.fromAsyncIterable(createInterface({ input: process.stdin }), String)).pipe(
  Stream.runForEach(obey),
  Effect.provide(node),
  NodeRuntime.runMain
)
