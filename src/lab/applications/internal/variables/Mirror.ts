/** Reads what JavaScript hides, such as the variables of a closure. Its inspector runs in this thread, and opens no port. */
import type { Runtime, Session } from "node:inspector"

export interface Scope {
  readonly description: string
  /** A copy of its variables. */
  readonly object: Readonly<Record<string, unknown>>
}

/** By the ids of their scripts. To list them takes 0.15 s, so all checks share them. */
const files = new Map<string, string>()

export class Mirror {
  private readonly session: Session
  /** Carries values to the inspector and back. */
  private readonly box: { value?: unknown } = {}
  private readonly boxId: string | undefined

  /** Throws if the process has no inspector. */
  constructor() {
    this.session = new (process.getBuiltinModule("node:inspector").Session)()
    this.session.connect()
    this.session.on("Debugger.scriptParsed", ({ params }) => files.set(params.scriptId, params.url))
    Reflect.set(process.versions, "synodMirror", this.box) // the contexts of `node:vm` share this object
    try {
      const expression = "process.versions.synodMirror"
      this.boxId = this.post<Runtime.EvaluateReturnType>("Runtime.evaluate", { expression }).result.objectId
    } finally {
      Reflect.deleteProperty(process.versions, "synodMirror")
    }
  }

  close(): void {
    this.session.disconnect()
  }

  private post<A>(method: string, parameters: object = {}): A {
    let answer: { error: Error | null; result?: unknown } = { error: new Error("the inspector does not answer") }
    this.session.post(method, parameters, (error, result) => answer = { error, result })
    if (answer.error !== null) throw answer.error
    return answer.result as A // the protocol defines it
  }

  private onBox(code: string, argument: Runtime.CallArgument = {}): Runtime.RemoteObject {
    const call = { objectId: this.boxId, functionDeclaration: `function(value) { ${code} }`, arguments: [argument] }
    return this.post<Runtime.CallFunctionOnReturnType>("Runtime.callFunctionOn", call).result
  }

  private fileOf(script: string): string {
    if (!files.has(script)) {
      files.set(script, "")
      this.post("Debugger.enable")
      this.post("Debugger.disable")
    }
    return files.get(script)!
  }

  /** It searches the whole heap. */
  instancesOf(prototype: object): ReadonlyArray<object> {
    this.box.value = prototype
    const query = { prototypeObjectId: this.onBox("return this.value").objectId }
    this.onBox("this.value = value", this.post<Runtime.QueryObjectsReturnType>("Runtime.queryObjects", query).objects)
    return this.box.value as ReadonlyArray<object> // the protocol defines it
  }

  /** Returns the file of a function, and the private fields and internal slots whose names match. */
  look(value: object, names: RegExp): { readonly file: string | undefined; readonly slots: Map<string, unknown> } {
    this.box.value = value
    const { internalProperties = [], privateProperties = [] } = this.post<
      Record<string, ReadonlyArray<Runtime.InternalPropertyDescriptor> | undefined>
    >("Runtime.getProperties", { objectId: this.onBox("return this.value").objectId, ownProperties: true })
    let file: string | undefined
    const slots = new Map<string, unknown>()
    for (const { name, value: remote } of [...internalProperties, ...privateProperties]) {
      if (name === "[[FunctionLocation]]") file = this.fileOf(remote?.value.scriptId)
      if (!names.test(name)) continue
      this.onBox("this.value = value", remote)
      slots.set(name, this.box.value)
    }
    return { file, slots }
  }
}
