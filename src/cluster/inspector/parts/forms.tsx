import type { ComponentChildren as Children } from "preact"

export type Fields = Readonly<Record<string, string | undefined>>

/** Returns a handler that gets the fields of its form. */
export const submitted =
  (handle: (fields: Fields) => unknown) => (event: Event & { currentTarget: HTMLFormElement }) => {
    event.preventDefault()
    handle(Object.fromEntries([...new FormData(event.currentTarget)].map(([name, value]) => [name, String(value)])))
  }

/** A `ref` that gives its element the focus. The attribute `autofocus` works only once in a document. */
export const focus = (element: HTMLElement | null): void => element?.focus()

/** A browser's spelling service must not get the data of the application. */
export const verbatim = { spellcheck: false, autocomplete: "off", autocapitalize: "off" } as const

export const Field = ({ children, label }: { label: Children; children: Children }) => (
  <label class="field">
    <span>{label}</span>
    {children}
  </label>
)

export const options = (names: ReadonlyArray<string>) => names.map((name) => <option value={name}>{name}</option>)
