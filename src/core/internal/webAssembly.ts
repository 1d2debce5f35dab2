/** The declarations of WebAssembly that are used here. The library of ECMAScript has none, and the browser's has too much. */
export interface Memory {
  readonly buffer: ArrayBuffer
  readonly grow: (pages: number) => number
}

interface WebAssembly {
  readonly Memory: new(
    options: { readonly initial: number; readonly maximum?: number; readonly shared?: boolean }
  ) => Memory
  readonly Module: new(bytes: Uint8Array) => object
  readonly Instance: new(module: object, imports: object) => { readonly exports: object }
}

const { WebAssembly: engine } = globalThis as { readonly WebAssembly?: WebAssembly }

/** Whether this JavaScript engine runs WebAssembly. */
export const isSupported = engine !== undefined

/** The size of a page of memory in bytes. */
export const pageBytes = 65_536

/** Returns a new memory of at least this size. The engine must be supported. */
export const memory = (bytes: number): Memory => new engine!.Memory({ initial: Math.ceil(bytes / pageBytes) })

/** Returns a new memory that threads can share. It cannot grow. The engine must be supported. */
export const sharedMemory = (bytes: number): Memory => {
  const pages = Math.ceil(bytes / pageBytes)
  return new engine!.Memory({ initial: pages, maximum: pages, shared: true })
}

/** Runs a module that imports a memory as `js.memory`, and these functions. Returns its exports. */
export const run = (module: Uint8Array, memory: Memory, functions: object = {}): object => {
  const { Instance, Module } = engine! // a memory exists, so the engine is supported
  return new Instance(new Module(module), { js: { ...functions, memory } }).exports
}

/** A global variable of a module. */
export interface Global {
  value: number
}

/** Makes the memory at least this long. */
export const reserve = (memory: Memory, bytes: number): void => {
  const missing = bytes - memory.buffer.byteLength
  if (missing > 0) memory.grow(Math.ceil(missing / pageBytes))
}
