/** The help of `synod` itself. It imports no Effect, which would take most of its time. */
import { version } from "../../core/internal/version.js"
import { everywhere, list, paragraph } from "./arguments/layout.js"

/** The description in package.json. */
const description = "An actor framework for Effect: supervised and durable actors, with consensus, commit and locks " +
  "as services, on a network in memory or on TCP, and a simulator and a model checker to test them"

/** What each command does, by task and in the order of the help. */
const tasks: Record<string, Record<string, string>> = {
  "Try Synod": {
    "demo bank": "run a bank of durable actors through a crash, and audit it",
    "demo shop": "serve a ticket shop with a live seat map on three processes",
    demo: "run a key-value store through a crash and a partition, and check the history"
  },
  "Operate your application": {
    admin: "show the status of a cluster, change its members, back up and restore",
    actors: "inspect and repair durable actors and workflows"
  },
  "Test your application": {
    check: "visit every reachable state of your actors or of a model, and check claims",
    "check-history": "judge recorded histories, such as those of Jepsen or Porcupine",
    bench: "measure your actors, services or protocol, also under faults"
  },
  "Develop protocols": {
    simulate: "run a protocol in virtual time under faults",
    replay: "repeat a failure of `simulate`, or write it as a test or a page",
    shrink: "find a smaller form of a failure of `simulate`",
    explore: "show the state space of a model in a browser",
    verify: "check a protocol against the requirements of its problem, under faults",
    theory: "run a theorem of distributed systems"
  },
  "Run a service without writing a program": {
    node: "run one member of the stand-alone key-value server",
    sort: "sort a file of numbers or records on several nodes",
    graph: "run a graph algorithm on several nodes"
  }
}

export const overview = [
  `synod ${version}\n${paragraph(description)}\n`,
  "Usage: synod COMMAND [OPTIONS]\n",
  ...Object.entries(tasks).map(([task, commands]) => list(task, Object.entries(commands))),
  list("Options", Object.values(everywhere)),
  "`synod COMMAND --help` shows the options of a command."
].join("\n")
