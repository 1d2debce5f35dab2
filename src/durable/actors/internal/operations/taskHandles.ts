/** The keys by which operators name the tasks that are no dead letters: `task/KIND/SHARD/NUMBER`, and for one with a key `/HASH` too. */
import { type Address, part, unescaped } from "../rows/rowKeys.js"
import { idOf, type Numbered } from "../schemas/taskKeys.js"

export interface NamedRow extends Address {
  readonly rowId: string
  /** Undefined for the latest task that has the keys. */
  readonly seq: number | undefined
}

/** Returns the key by which `retry` and `discard` name a task. It stays the same while that changes between a row and a job. */
export const handleOfRow = ({ id, type }: Address, task: Numbered): string =>
  `task/${part(type)}/${id}/${task.seq}${task.key === "" ? "" : `/${idOf(task)}`}`

/** Returns the shard and the id of the row that a key names, or undefined for any other key. */
export const rowNamedBy = (handle: string): NamedRow | undefined => {
  const [, type, id, seq, hash] = /^task\/([^/]+)\/(\d{1,2})\/(\d{1,16})(?:\/([\w-]{22}))?$/.exec(handle) ?? []
  if (type === undefined || id === undefined) return undefined
  return { type: unescaped(type), id, rowId: hash ?? `#${seq}`, seq: Number(seq) || undefined }
}
