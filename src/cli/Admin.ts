/**
 * `synod admin ACTION` operates the nodes of an application, or a cluster of `synod node` processes.
 *
 * Each action has its own arguments and options, so the command is created for the action in the given words.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { parseNames } from "../cluster/input/peers.js"
import { settingOf } from "../cluster/input/settings.js"
import { BadInput, type CheckFailed, type Undecided } from "./Errors.js"
import * as Backups from "./internal/actors/backup.js"
import * as Members from "./internal/actors/members.js"
import * as Reads from "./internal/actors/reads.js"
import * as Restores from "./internal/actors/restore.js"
import { byEndpoint, byFile, forAnyNode } from "./internal/admin/anyNode.js"
import * as Cluster from "./internal/admin/cluster.js"
import type { Endpoint, Given } from "./internal/admin/connection.js"
import { connect, connectionOptions } from "./internal/admin/connection.js"
import { withActions } from "./internal/arguments/actions.js"
import * as Options from "./internal/arguments/inputs.js"
import { choice } from "./internal/arguments/options.js"

type Result = Effect.Effect<void, BadInput | CheckFailed | Undecided>
type Argument = Options.Input<string | undefined>

const about = "Operate a cluster: its status, its members and its backups"

/** An action with its line in the help. */
const action = <A>(
  summary: string,
  argument: Argument,
  options: Options.Input<A>,
  run: (given: A, argument: string | undefined) => Result
) => ({
  summary,
  run: Options.all({ argument, options }).pipe(Options.map((given) => run(given.options, given.argument)))
})

const json = Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
const common = { ...connectionOptions, json }

/** An action on a running cluster. */
const remote = <A extends Given>(
  summary: string,
  argument: Argument,
  options: Options.Input<A>,
  run: (endpoints: ReadonlyArray<Endpoint>, given: A, argument: string | undefined) => Result
) =>
  action(
    summary,
    argument,
    options,
    (given, argument) => Effect.scoped(Effect.flatMap(connect(given), (endpoints) => run(endpoints, given, argument)))
  )

const force = Options.boolean("force").pipe(
  Options.withDescription("make the change even if no majority of the voters would be running afterwards")
)

const nothing = Options.none
const node = Options.argument("NODE")
const maybeNode = node.pipe(Options.optional, Options.map(Option.getOrUndefined))
const file = Options.argument("FILE")

const text = (name: string, what: string) => Options.text(name).pipe(Options.withDescription(what))

// `status` and the changes of members start faster without the code for files
const backups = Effect.promise(() => import("./internal/admin/backup.js"))
const restores = Effect.promise(() => import("./internal/admin/restore.js"))
const checks = Effect.promise(() => import("./internal/admin/check.js"))

const ofServer = {
  status: remote(
    "show how each member sees itself",
    nothing,
    Options.all(common),
    (endpoints, { json }) => Cluster.status(endpoints, json)
  ),
  members: remote(
    "show the members, and how far each is behind the leader",
    nothing,
    Options.all(common),
    (endpoints, { json }) => Cluster.members(endpoints, json)
  ),
  add: remote(
    "admit a node, which votes when it has caught up",
    node,
    Options.all({
      ...common,
      force,
      learner: Options.boolean("learner").pipe(Options.withDescription("it receives the log and never votes"))
    }),
    (endpoints, given, name = "") => Cluster.add(endpoints, name, given)
  ),
  remove: remote(
    "remove a member",
    node,
    Options.all({ ...common, force }),
    (endpoints, given, name = "") => Cluster.remove(endpoints, name, given)
  ),
  transfer: remote(
    "only for `synod node`: give the leadership to NODE, or to the voter with the longest log",
    maybeNode,
    Options.all(common),
    (endpoints, { json }, name) => Cluster.transfer(endpoints, name, json)
  ),
  backup: remote(
    "copy the whole store into FILE, at one revision",
    file,
    Options.all({
      ...common,
      overwrite: Options.boolean("overwrite").pipe(Options.withDescription("replace FILE if it exists")),
      stale: Options.boolean("stale").pipe(
        Options.withDescription(
          "copy the state and the log of the member without asking the others; for a cluster that has lost its majority"
        )
      )
    }),
    (endpoints, given, name = "") => Effect.flatMap(backups, ({ backup }) => backup(endpoints, name, given))
  ),
  restore: action(
    "make the data of a member of a new cluster from a backup",
    file,
    Options.all({
      id: text("id", "name of this member"),
      peers: text("peers", "all members of the new cluster, as for `synod node`, or their names alone: a,b,c"),
      cluster: text("cluster", "name of the new cluster; not that of the old one"),
      data: text("data", "folder for the data of this member; it must be empty, or not exist"),
      algorithm: choice("algorithm", ["raft", "multi-paxos"]).pipe(
        Options.withDefault("raft" as const),
        Options.withDescription("of the new cluster; defaults to raft")
      ),
      store: choice("store", ["memory", "disk"]).pipe(
        Options.withDefault("memory" as const),
        Options.withDescription("of the new cluster; defaults to memory")
      ),
      json
    }),
    (given, name = "") =>
      Effect.flatMap(
        Effect.all({
          node: settingOf("text", "--id", given.id),
          nodes: Effect.flatMap(settingOf("list", "--peers", given.peers), namesIn),
          cluster: settingOf("text", "--cluster", given.cluster),
          data: settingOf("folder", "--data", given.data)
        }),
        (read) =>
          Effect.flatMap(
            restores,
            ({ restore }) =>
              restore(name, { algorithm: given.algorithm, store: given.store, json: given.json, ...read })
          )
      )
  ),
  check: action(
    "check the data folder DIR of a node for damage, and show what it holds",
    Options.argument("DIR"),
    Options.all({ json }),
    ({ json }, folder = "") => Effect.flatMap(checks, ({ check }) => check(folder, json))
  )
}

const actions = {
  status: forAnyNode(byEndpoint, Reads.status, ofServer.status),
  members: forAnyNode(byEndpoint, Members.list, ofServer.members),
  add: forAnyNode(byEndpoint, Members.add, ofServer.add),
  remove: forAnyNode(byEndpoint, Members.remove, ofServer.remove),
  replace: Members.replace,
  backup: forAnyNode(byEndpoint, Backups.backup, ofServer.backup),
  verify: Restores.verify,
  restore: forAnyNode(byFile, Restores.restore, ofServer.restore),
  transfer: ofServer.transfer,
  check: ofServer.check
}

/** The members in `--peers`, as `synod node` takes them, or their names alone. */
const namesIn = (peers: string): Effect.Effect<ReadonlyArray<string>, BadInput> => {
  const names = parseNames("--peers", peers)
  return typeof names === "string" ? Effect.fail(new BadInput({ message: names })) : Effect.succeed(names)
}

/**
 * The command for the given words, and the help of the actions.
 *
 * @category commands
 */
export const { chooserOf, commandOf: adminOf } = withActions("admin", about, actions)
