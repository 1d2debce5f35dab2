/**
 * Makes the parts of a value read-only, so that a change in place throws a `TypeError`. JavaScript cannot do that for a byte array.
 *
 * @internal
 */

const refusal = "a replicated state is read only: change a copy"

const refused = {
  value: () => {
    throw new TypeError(refusal)
  }
}

const refusing = (methods: ReadonlyArray<string>): PropertyDescriptorMap =>
  Object.fromEntries(methods.map((name) => [name, refused]))

const ofMap = refusing(["set", "delete", "clear"])
const ofSet = refusing(["add", "delete", "clear"])
const ofDate = refusing(Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith("set")))

const isPlain = (part: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(part)
  return prototype === Object.prototype || prototype === Array.prototype
}

/** The fields of a `Schema.Class`. Other properties of a class may be caches. */
export const fieldsOf = (part: object): ReadonlyArray<string> =>
  Object.keys(
    Reflect.get(Object(part.constructor), "ast") === undefined ? {} : Reflect.get(part.constructor, "fields") ?? {}
  )

/** Freezes an object, but not its members. */
export const freeze = (part: unknown): void => {
  if (typeof part !== "object" || part === null || !Object.isExtensible(part)) return
  if (isPlain(part)) Object.freeze(part)
  else if (part instanceof Map) Object.freeze(Object.defineProperties(part, ofMap))
  else if (part instanceof Set) Object.freeze(Object.defineProperties(part, ofSet))
  else if (part instanceof Date) Object.preventExtensions(Object.defineProperties(part, ofDate))
  else {
    // an instance may add caches, so it must stay extensible
    for (const name of fieldsOf(part)) {
      if (Object.getOwnPropertyDescriptor(part, name)?.writable === true) {
        Object.defineProperty(part, name, { writable: false })
      }
    }
  }
}

/** Freezes an object with its members. It ends at those that are frozen already. */
export const freezeDeep = (part: unknown): void => {
  if (typeof part !== "object" || part === null || !Object.isExtensible(part)) return
  freeze(part)
  if (part instanceof Map || part instanceof Set) part.forEach(freezeDeep)
  else if (isPlain(part)) Object.values(part).forEach(freezeDeep)
  else for (const name of fieldsOf(part)) freezeDeep(Reflect.get(part, name))
}

/** Whether an error comes from a change of a frozen object. JavaScript has no class for it, so the message must tell. */
export const isChangeOfFrozen = (error: unknown): error is TypeError =>
  error instanceof TypeError && /read.?only|not extensible|(cannot|unable to) (delete|redefine)/i.test(error.message)
