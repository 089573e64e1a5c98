// SPDX-License-Identifier: Apache-2.0
package main

import (
	"fmt"
	"os"

	"github.com/fsnotify/fsnotify"
	"github.com/spf13/viper"
)

func main() {
	viper.SetConfigFile(os.Args[1])
	if err := viper.ReadInConfig(); err != nil {
		panic(err)
	}
	viper.OnConfigChange(func(fsnotify.Event) { fmt.Println("value:", viper.GetString("value")) })
	viper.WatchConfig()
	fmt.Println("ready")
	select {}
}
