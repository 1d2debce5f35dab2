/**
 * Runner c in its own process. It answers the first message of each entity, and reports any further one. usage: FOLDER
 * PORTS_AS_JSON
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import process from "node:process"
import type { Ports } from "./clusterProcess.js"
import { runnerNode } from "./clusterProcess.js"

const [folder, ports] = process.argv.slice(2)
const asked = new Set<string>()

const where = (id: string) =>
  Effect.suspend(() => {
    if (!asked.has(id)) {
      asked.add(id)
      return Effect.succeed("c")
    }
    process.stdout.write(`working ${id}\n`)
    return Effect.never
  })

await Effect.runPromise(Layer.launch(runnerNode("c", JSON.parse(ports!) as Ports, folder!, where)))
