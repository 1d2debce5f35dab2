/** Whether the members of each machine serve, and have the same state. Each function returns the obstacle, if any. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { fingerprint } from "../../src/core/Canonical.js"
import { encodeSync } from "../../src/network/Codec.js"
import type { Deployment, Replicated } from "./Deployment.js"

type Obstacle = Effect.Effect<string | undefined>

/** Returns the first obstacle, and runs no later check. */
export const firstOf = <A>(all: ReadonlyArray<A>, check: (one: A) => Obstacle): Obstacle =>
  Effect.reduce(
    all,
    (): string | undefined => undefined,
    (found, one) => found === undefined ? check(one) : Effect.succeed(found)
  )

/** Checks each replica of a node. A closed one cannot be checked, so it is an obstacle. */
export const ofReplicas = (deployment: Deployment, node: string, check: (one: Replicated) => Obstacle): Obstacle =>
  Effect.map(
    deployment.withReplicas(
      node,
      (replicas) => {
        const [closed] = deployment.hostOf(node).closed
        if (closed !== undefined) return Effect.succeed(`${node}, ${closed}: is closed`)
        const named = (one: Replicated) =>
          Effect.map(check(one), (found) => found && `${node}, ${one.machine.name}: ${found}`)
        return firstOf([...replicas], named)
      }
    ),
    Option.getOrElse(() => `${node} is down`)
  )

/** A node is healthy if it has all commands, and votes. The second read shows that its promotion is committed. */
export const health = (deployment: Deployment, node: string): Obstacle =>
  ofReplicas(deployment, node, ({ replica }) =>
    Effect.gen(function*() {
      yield* replica.read(() => {})
      const { catchUp, members, problem } = yield* replica.status
      yield* replica.read(() => {})
      if (catchUp !== undefined) return `reports a transfer: ${JSON.stringify(catchUp)}`
      return problem ?? (members.some((one) => one.node === node && one.role === "voter") ? undefined : "does not vote")
    }).pipe(Effect.catch(({ message }) => Effect.map(replica.status, ({ problem }) => problem ?? message))))

export const healthOfAll = (deployment: Deployment): Obstacle =>
  Effect.suspend(() => firstOf(deployment.members, (node) => health(deployment, node)))

/** Each machine has a leader. A shared log serves without one, but then no lease ends. */
export const leadership = (deployment: Deployment): Obstacle =>
  Effect.gen(function*() {
    const isLed = new Map<string, boolean>()
    for (const { machine, replica } of deployment.members.flatMap((node) => deployment.hostOf(node).replicas)) {
      isLed.set(machine.name, isLed.get(machine.name) === true || (yield* replica.status).role === "leader")
    }
    return [...isLed].flatMap(([name, is]) => is ? [] : `no member leads ${name}`)[0]
  })

/** All members have the same members, version, revision and encoded state. A state on disk has no encoding. */
export const equality = (deployment: Deployment): Obstacle =>
  Effect.suspend(() => {
    const expected = deployment.members.toSorted().join()
    const seen = new Map<string, string>()
    return firstOf(
      deployment.members,
      (node) =>
        ofReplicas(deployment, node, ({ machine, replica }) =>
          Effect.gen(function*() {
            const { members, version, versionChange } = yield* replica.status
            const names = members.map((member) => member.node).sort().join()
            if (names !== expected) return `has the members ${names}, not ${expected}`
            if (versionChange !== undefined) return `waits for a version: ${JSON.stringify(versionChange)}`
            const found = yield* replica.read((state, revision) => {
              const digest = machine.disk === undefined ? fingerprint(encodeSync(machine.state, state)) : "on disk"
              return `version ${version}, revision ${revision}, state ${digest}`
            }, { level: "stale" })
            const other = seen.get(machine.name) ?? found
            seen.set(machine.name, found)
            return found === other ? undefined : `has ${found}, and another member ${other}`
          }).pipe(Effect.catch(({ message }) => Effect.succeed(message))))
    )
  })
