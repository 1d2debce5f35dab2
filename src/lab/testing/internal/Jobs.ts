/** The jobs that a run gives to Node's thread pool. Node does not list all of them as active resources. */

/** Synchronous calls create such objects too, but set no callback. */
interface Job {
  readonly ondone?: unknown
  readonly cb?: unknown
  run?: () => unknown
}

const capacity = 256

export class Jobs {
  private readonly recent = new Map<Job, string>()
  private readonly found = new Set<string>()

  /** Receives each resource of `node:async_hooks`. */
  add(type: string, resource: Job): void {
    if (type === "FSREQCALLBACK") this.found.add("FSReqCallback")
    if (type !== "ZLIB" && !type.endsWith("REQUEST")) return
    if (this.recent.size >= capacity) this.pending()
    this.recent.set(resource, type)
    const { run } = resource
    if (run === undefined) return
    resource.run = () => { // in later versions of Node, a job of Web Crypto has a promise and no callback
      const result = run.call(resource)
      if (result instanceof Promise) this.found.add(type)
      return result
    }
  }

  /** Returns the types of the asynchronous jobs. None of them can end during a run. */
  pending(): ReadonlySet<string> {
    for (const [{ cb, ondone }, type] of this.recent) if (typeof (ondone ?? cb) === "function") this.found.add(type)
    this.recent.clear()
    return this.found
  }
}
