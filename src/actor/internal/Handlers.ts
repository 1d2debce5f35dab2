/**
 * Maps the tag of a message to its handler. The first two handlers have their own fields. With a map for all handlers,
 * an actor that receives two tags in turn reached 0.75 of its speed (`synod bench actor --case big`).
 */
import { runnable } from "./generators.js"

export type Handler = (state: unknown, message: unknown) => unknown

export class Table {
  private firstTag: string | undefined = undefined
  private first: Handler | undefined = undefined
  private secondTag: string | undefined = undefined
  private second: Handler | undefined = undefined
  /** Created for the third handler only, because an actor whose handlers use `self` has its own table. */
  private others: Map<string, Handler> | undefined = undefined

  constructor(handlers: object) {
    for (const tag of Object.keys(handlers)) {
      const handler = runnable(handlers[tag as keyof object] as Handler)
      if (this.firstTag === undefined) {
        this.firstTag = tag
        this.first = handler
      } else if (this.secondTag === undefined) {
        this.secondTag = tag
        this.second = handler
      } else (this.others ??= new Map()).set(tag, handler)
    }
  }

  find(tag: string): Handler | undefined {
    if (tag === this.firstTag) return this.first
    if (tag === this.secondTag) return this.second
    return this.others === undefined ? undefined : this.others.get(tag)
  }
}

const tables = new WeakMap<object, Table>()

/** Returns the handler table that all actors of a behaviour share, if its handlers do not use `self`. */
export const shared = (handlers: object): Table => {
  const known = tables.get(handlers)
  if (known !== undefined) return known
  const table = new Table(handlers)
  tables.set(handlers, table)
  return table
}
