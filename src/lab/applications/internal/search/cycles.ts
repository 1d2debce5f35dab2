/** What the cycles of a finished search show: reminders that are put off forever, and tasks that never end. */
import { Components } from "../../../checker/internal/liveness/fairness.js"
import { ofStates } from "../../../checker/internal/liveness/View.js"
import type { Search } from "../../../checker/internal/search/Search.js"
import type { Task } from "../rules/cells.js"
import type { ApplicationSpace } from "./ApplicationSpace.js"
import { applied, type World, type Worlds } from "./Worlds.js"

/** Visits the strongly connected components of the edges that it `follows`. None of these leaves a closed one. */
export const eachComponent = (
  { graph, states: { size } }: Search,
  follows: (label: number) => boolean,
  visit: (states: Int32Array, labelsInside: ReadonlyArray<number>, isClosed: boolean) => void
): void => {
  const view = ofStates(graph!, size)
  // the other edges lead to a node outside of the region
  const target = (edge: number) => follows(graph!.label(edge)) ? view.target(edge) : size
  const [region, roots] = [new Int32Array(size + 1).fill(1, 0, size), new Int32Array(size).fill(-1)]
  new Components({ ...view, target }).each(roots.map((_, state) => state), region, 1, (states) => {
    const labels: Array<number> = []
    let isClosed = true
    for (const state of states) roots[state] = states[0]!
    for (const state of states) {
      for (let edge = view.start(state); edge < view.end(state); edge++) {
        const next = target(edge)
        if (next === size) continue
        if (roots[next] === states[0]) labels.push(graph!.label(edge))
        else isClosed = false
      }
    }
    visit(states, labels, isClosed)
  })
}

/** A reminder need not fire if a loop replaces it in each round, and waits for no longer reminder. */
export const waivePostponed = (search: Search, space: ApplicationSpace): void => {
  const { meanings } = space
  for (const delay of new Set(meanings.flatMap(({ postponed }) => postponed.map(([, millis]) => millis)))) {
    const repeated = new Set<number>()
    eachComponent(
      search,
      (label) => meanings[label]!.waited <= delay,
      (_, labels) => labels.forEach((one) => repeated.add(one))
    )
    for (const label of repeated) {
      for (const [firing, millis] of meanings[label]!.postponed) if (millis === delay) space.waive(label, firing)
    }
  }
}

/** Returns a task of a state that no moves end, except for optional ones. With `isCut`, the check does not follow them all. */
export const endlessTask = (worlds: Worlds, first: World) => {
  const { cells, runner } = worlds
  const tasksOf = (world: World) =>
    world.flatMap((cell) => {
      const { kind, name, value } = cells[cell]!
      const task = value as Task // if it has that kind
      return kind === "task" && task.stray === undefined ? [{ cell, name, task }] : []
    })
  let left = tasksOf(first)
  let isCut = false
  /** A task that always waits for a call, or for a move that is cut, is not the cause. */
  const causes = new Map<string, Task>()
  const reached = new Map([[String(first), first]])
  for (const world of reached.values()) {
    const changes = worlds.changesOf(world).filter(({ isOptional }) => !isOptional)
    left = tasksOf(world).filter(({ name }) => left.some((one) => one.name === name))
    if (left.length === 0) return undefined
    for (const { cell, name, task } of left) {
      const isCalling = task.tape && runner.run(task.input, task.tape).waits.some(([, { _tag }]) => _tag === "Call")
      if (isCalling === true || changes.some((one) => one.cell === cell && one.isCut)) continue
      if (task.tape === undefined || !causes.has(name)) causes.set(name, task)
    }
    for (const change of changes) {
      const next = applied(world, change)
      isCut ||= change.isCut
      reached.set(String(next), next)
    }
  }
  const task = left.flatMap(({ name }) => causes.get(name) ?? [])[0] ?? (isCut ? undefined : left[0]!.task)
  return task && { task, isCut }
}
