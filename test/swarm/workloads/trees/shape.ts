/** The shape of a random tree of supervisors. */
import type * as Supervision from "../../../../src/actor/Supervision.js"
import type { Draws } from "../../Draws.js"

interface Place {
  readonly id: string
  readonly path: string
  readonly parent: Node | undefined
  /** Of an actor, the group or pool that it starts, if any. */
  readonly children: Array<Node>
}

export interface Worker extends Place {
  readonly kind: "actor"
  /** An actor waits only for those of a lower rank, wherever they are. So each cycle leads through a restart or a stop. */
  readonly rank: number
}

export interface Supervisor extends Place {
  readonly kind: "group" | "pool"
  readonly strategy: Supervision.Strategy
  readonly intensity: number
  readonly backoffMillis: number
}

export type Node = Worker | Supervisor

export const drawTree = (draws: Draws): Supervisor => drawSupervisor(draws, "group", undefined, "root", 3)

const placeOf = (parent: Node | undefined, id: string): Place => ({
  id,
  path: `${parent?.path ?? ""}/${id}`,
  parent,
  children: []
})

const drawSupervisor = (
  draws: Draws,
  kind: Supervisor["kind"],
  parent: Node | undefined,
  id: string,
  depth: number
): Supervisor => {
  const node: Supervisor = {
    ...placeOf(parent, id),
    kind,
    strategy: kind === "pool" ? "one-for-one" : draws.pick(["one-for-one", "one-for-all", "rest-for-one"]),
    intensity: draws.pick(parent === undefined ? [2, 8, 100, 100] : [0, 1, 2, 100]),
    backoffMillis: draws.pick([0, 0, 3, 20])
  }
  const rank = draws.between(0, 9)
  const size = draws.between(parent === undefined ? 2 : 1, 3)
  for (let index = 1; index <= size; index++) {
    const id = `${index}`
    node.children.push(
      kind === "pool" ? { ...placeOf(node, id), kind: "actor", rank } : drawChild(draws, node, id, depth)
    )
  }
  return node
}

const drawChild = (draws: Draws, parent: Node, id: string, depth: number): Node => {
  const kind = depth === 1 ? "actor" : draws.pick(["actor", "actor", "owner", "group", "group", "pool"])
  if (kind === "group" || kind === "pool") return drawSupervisor(draws, kind, parent, id, depth - 1)
  const node: Worker = { ...placeOf(parent, id), kind: "actor", rank: draws.between(0, 9) }
  if (kind === "owner") node.children.push(drawSupervisor(draws, draws.pick(["group", "pool"]), node, "own", depth - 1))
  return node
}

/** Returns a node and all below it. */
export const subtree = (node: Node): Array<Node> => [node, ...node.children.flatMap(subtree)]

export const ancestors = ({ parent }: Node): Array<Node> => parent === undefined ? [] : [parent, ...ancestors(parent)]

export const describe = (node: Node): string => {
  const name = node.kind === "actor"
    ? `rank ${node.rank}`
    : `${node.kind === "pool" ? "pool" : node.strategy} ${node.intensity}x ${node.backoffMillis}ms`
  return node.children.length === 0 ? name : `${name} (${node.children.map(describe).join(", ")})`
}
