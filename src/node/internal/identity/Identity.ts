/**
 * The identity of a node's disk during one lifetime, with the marks of its peers, and when they are written.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Frame, Journal } from "../../../storage/Storage.js"
import { frameOf, storedIn, type Suspicion } from "./formats.js"
import { type Disk, type History, type Mark, newDisk, opened } from "./rules.js"

const maxReplaced = 16

export class Identity {
  disk: Disk
  suspicion: Suspicion | undefined
  /** The suspicion that an operator has overruled at this start. */
  readonly accepted: Suspicion | undefined
  /** The position of the last durable frame that the protocol wrote, or of the first frame of this lifetime. */
  position: number
  /** Counts the changes that must be durable before the node speaks of them. */
  version = 1
  /** The last version that changed `disk` or `suspicion`. */
  private ownVersion = 1
  private writtenVersion = 0
  durableVersion = 0
  /** Whether a mark has advanced since the last write. Nothing waits for that. */
  hasAdvanced = false
  private nextGeneration: number
  private readonly marks: Map<NodeId, Mark>
  private isShown = false
  private readonly wasBlank: boolean

  constructor(
    { id, recovered }: Pick<Journal, "id" | "recovered">,
    readonly lifetime: number,
    private readonly tokens: ReadonlyArray<string>
  ) {
    const stored = storedIn(recovered.frames)
    const start = recovered.checkpointUpTo + recovered.frames.length
    // a first start that crashes before it has written its identity can leave frames without records
    const hasData = recovered.checkpointUpTo > 0 || recovered.frames.some(([, records]) => records!.length > 0)
    this.disk = stored === undefined
      ? newDisk(id ?? lifetime, { id: lifetime, start }, hasData)
      : opened(stored.disk, { id: lifetime, start }, stored.isShown)
    this.position = start + 1
    this.wasBlank = start === 0
    this.suspicion = stored?.suspicion
    this.nextGeneration = stored?.nextGeneration ?? 0
    this.marks = new Map(stored?.marks)
    if (this.suspicion === undefined || !tokens.includes(this.suspicion.token)) return
    this.accepted = this.suspicion
    this.clear()
  }

  get isDurable(): boolean {
    return this.durableVersion >= this.ownVersion
  }

  get isWritten(): boolean {
    return this.writtenVersion === this.version
  }

  markOf(node: NodeId): Mark | undefined {
    return this.marks.get(node)
  }

  remember(node: NodeId, mark: Mark): void {
    const known = this.marks.get(node)
    if (known?.lifetime === mark.lifetime && known.generation >= mark.generation) {
      return this.advance(node, mark.lifetime, mark.position)
    }
    this.marks.delete(node)
    this.marks.set(node, mark)
    this.version++
  }

  /** Keeps the marks of the voters, and those of the other nodes that were met last. */
  trim(voters: ReadonlyArray<NodeId>, spare: number): void {
    for (const node of this.marks.keys()) {
      if (this.marks.size > voters.length + spare && !voters.includes(node)) this.marks.delete(node)
    }
  }

  advance(node: NodeId, lifetime: number, position: number): void {
    const mark = this.marks.get(node)
    if (mark?.lifetime !== lifetime || position <= mark.position) return
    this.marks.set(node, { ...mark, position })
    this.hasAdvanced = true
  }

  /** Called before the first question. */
  show(): void {
    if (!this.isShown) this.ownVersion = ++this.version
    this.isShown = true
  }

  /** Notes a mark that this disk does not contain. */
  lacks({ disk, generation, replaced: earlier }: Mark): void {
    const { id, replaced } = this.disk
    const unknown = [...earlier, disk].filter((one) => one !== id && !replaced.includes(one))
    if (!unknown.includes(disk) && generation < this.nextGeneration) return
    this.disk = { ...this.disk, replaced: [...replaced, ...unknown].slice(-maxReplaced) }
    this.nextGeneration = Math.max(this.nextGeneration, generation + 1)
    this.version++
  }

  /** The token of a blank disk names what it replaces, because the next start may be on a blank disk again. */
  private tokenFor(mark?: Mark): string {
    return (this.wasBlank && mark !== undefined ? mark.lifetime : this.lifetime + this.version).toString(36)
  }

  /** Whether an operator has accepted a blank disk in the place of this one. */
  mayReplace(mark: Mark): boolean {
    return this.wasBlank && this.tokens.includes(this.tokenFor(mark))
  }

  suspect(cause: string, mark?: Mark): Suspicion {
    this.nextGeneration = Math.max(this.nextGeneration, this.disk.generation + 1)
    this.ownVersion = ++this.version
    return this.suspicion = { cause, token: this.tokenFor(mark) }
  }

  /** The disk was admitted or accepted, and replaces the marks that it lacks. */
  clear(): void {
    this.suspicion = undefined
    this.disk = { ...this.disk, generation: this.nextGeneration }
    this.ownVersion = ++this.version
  }

  join(history: History): void {
    this.disk = { ...this.disk, history }
    this.ownVersion = ++this.version
  }

  frame(): Frame {
    const { disk, isShown, marks, nextGeneration, suspicion } = this
    return frameOf({ disk, isShown, nextGeneration, suspicion, marks })
  }

  /** Writes what has changed. `append` returns false if the disk is busy. */
  write(append: (frame: Frame, version: number) => boolean, withAdvances: boolean): void {
    const isDue = !this.isWritten || (withAdvances && this.hasAdvanced)
    if (!isDue || !append(this.frame(), this.version)) return
    this.writtenVersion = this.version
    this.hasAdvanced = false
  }
}
