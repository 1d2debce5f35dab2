/** Keys that move through the page. None of them changes anything. */
import { useInspector } from "./data/context.js"
import { go, useWindowEvent } from "./data/routes.js"
import { Dialog } from "./parts/Dialog.js"

const search = () => {
  const field = document.querySelector<HTMLInputElement>("[role=search] input")
  if (field === null) go("actors")
  else field.focus()
}

const move = (by: number) => {
  const links = [...document.querySelectorAll<HTMLElement>("main tbody a")]
  links[Math.max(0, links.findIndex((link) => link === document.activeElement) + by)]?.focus()
}

const shortcuts = [
  ["/", "Find an actor", search],
  ["o", "Go to the overview", () => go("")],
  ["d", "Go to the dead letters", () => go("dead-letters")],
  ["j", "Select the next actor", () => move(1)],
  ["k", "Select the previous actor", () => move(-1)]
] as const

export const useShortcuts = () => {
  const { show } = useInspector()
  useWindowEvent("keydown", (event) => {
    const { altKey, ctrlKey, key, metaKey, target } = event
    if (altKey || ctrlKey || metaKey || document.querySelector("dialog") !== null) return
    if (target instanceof HTMLElement && target.matches("input, select")) {
      return void (key === "Escape" && target.blur())
    }
    const action = key === "?" ? () => show(<Shortcuts />) : shortcuts.find(([name]) => name === key)?.[2]
    if (action !== undefined) event.preventDefault()
    action?.()
  })
}

export const Shortcuts = () => (
  <Dialog title="Shortcuts">
    {[...shortcuts, ["Esc", "Leave a field or a dialog"], ["?", "Show this list"]].map(([key, meaning]) => (
      <p>
        <kbd>{key}</kbd> {meaning}
      </p>
    ))}
  </Dialog>
)
